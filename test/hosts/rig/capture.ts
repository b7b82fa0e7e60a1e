/** What crosses the network of a rig, as somebody on its switch would see it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../support/eventually.js';
import type { Rig } from '../rig.js';
import { bridge, addressOf } from './network.js';

const deadline = 30_000;
const lastPacket = 'the capture ends here';

/** @returns every packet while `work` is done @throws Error when one was missed */
export async function capture(rig: Rig, work: () => Promise<unknown>): Promise<Buffer> {
  const file = join(rig.directory, 'capture.pcap');
  const options = ['-i', bridge, '-n', '--packet-buffered', '--buffer-size=262144', '-Z', 'root', '-w', file];
  // in the namespace of the operator's processes, so that it ends with the rig
  const [program, ...args] = rig.network.operator.enter(['tcpdump', ...options], ['pid']);
  const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  const ended = once(child, 'close');
  let said = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => (said += text));
  const read = () => readFileSync(file);
  try {
    await eventually(
      'tcpdump to listen',
      () => said,
      (text) => text.includes('listening on'),
      deadline,
    );
    await work();
    // tcpdump discards what it has not read when it is ended; a broadcast reaches the bridge whichever host is up
    const send = `const s = require('node:dgram').createSocket('udp4');
      s.bind(() => { s.setBroadcast(true); s.send('${lastPacket}', 9, '${addressOf(255)}', () => s.close()); })`;
    await rig.network.operator.run([process.execPath, '--eval', send]);
    await eventually('the last packet', () => read().includes(lastPacket), Boolean, deadline);
  } finally {
    // nsenter passes no signal on
    const tcpdump =
      child.exitCode === null ? readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8') : '';
    if (tcpdump !== '') process.kill(Number(tcpdump), 'SIGTERM');
    await ended;
  }
  if (!/^0 packets dropped by kernel/m.test(said)) throw new Error(`the capture is incomplete: ${said}`);
  const packets = read();
  rmSync(file);
  return packets;
}
