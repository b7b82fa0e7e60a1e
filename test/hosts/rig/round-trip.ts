import { mustRun } from '../../support/shell.js';
import type { TestHost } from './host.js';

/** A connection to a port where nobody listens is refused after one round trip, with no process on the other side. */
const program = `
  const [host, count] = process.argv.slice(1);
  const next = (left) => {
    const start = performance.now();
    require('node:net').connect(9, host).on('error', ({ code }) => {
      if (code !== 'ECONNREFUSED') throw new Error(code);
      console.log(performance.now() - start);
      if (left > 0) setTimeout(next, 20, left - 1);
    });
  };
  next(Number(count));`;

/** Milliseconds of `count` round trips to a host. */
export async function roundTrips(from: Pick<TestHost, 'inNetwork'>, to: TestHost, count: number): Promise<number[]> {
  const [nsenter, ...args] = from.inNetwork([process.execPath, '--eval', program, to.address, String(count)]);
  // the first includes ARP
  return (await mustRun(nsenter, args)).stdout.trim().split('\n').slice(1).map(Number);
}
