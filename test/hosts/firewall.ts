/** What `provision` installs of the firewall, for a test host, which has no systemd. */
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { firewallFiles } from '../../scripts/access/firewall.js';
import { eventually } from '../support/eventually.js';
import { run } from '../support/shell.js';
import type { TestHost } from './rig.js';

/**
 * Once for a host. The program and the stored rules outlast its reboots, and are loaded before its Docker starts.
 *
 * @param isWatched false leaves the watcher out, so that flushed rules stay away
 */
export async function installFirewall(host: TestHost, { isWatched = true } = {}): Promise<void> {
  const folder = join(host.directory, 'firewall');
  mkdirSync(folder);
  for (const { source } of firewallFiles) copyFileSync(source, join(folder, basename(source)));
  const start = [
    'cd /run/host/firewall',
    'install -m 755 pgraft-ports /usr/local/sbin/',
    'install -m 440 sudoers /etc/sudoers.d/zz-pgraft-ports',
    '/usr/local/sbin/pgraft-ports load || true',
    ...(isWatched ? ['setsid --fork /usr/local/sbin/pgraft-ports watch </dev/null >>watch.log 2>&1'] : []),
  ];
  // boot.sh runs it too
  writeFileSync(join(folder, 'start.sh'), `${start.join('\n')}\n`);
  await host.run(['sh', '-e', '/run/host/firewall/start.sh']);
  if (!isWatched) return;
  const show = async () => host.run(['/usr/local/sbin/pgraft-ports', 'show', 'any']);
  await eventually(`the watcher of host ${host.id}`, show, (text) => text.includes('watched=yes'), 60_000);
}

/** The clusters that have rules in force or stored on one of these hosts, once for each host. */
export async function closedFor(hosts: readonly TestHost[]): Promise<string[]> {
  const list = 'nft list tables; ls /usr/local/etc/pgraft-ports 2>/dev/null; true';
  const found = hosts.map(async (host) => {
    const names = (await host.run(['sh', '-c', list])).match(/(?<=^table inet pgraft-).+|^.+(?=\.nft$)/gm);
    return [...new Set(names)].sort();
  });
  return (await Promise.all(found)).flat();
}

/** Those of `ports` at which `to` accepts a connection from `from`. */
export async function answeringPorts(from: TestHost, to: TestHost, ports: readonly number[]): Promise<number[]> {
  const tried = ports.map(async (port) => {
    const [program, ...args] = from.inNetwork(['timeout', '3', 'bash', '-c', `exec 3<>/dev/tcp/${to.address}/${port}`]);
    return (await run(program, args)).status === 0 ? [port] : [];
  });
  return (await Promise.all(tried)).flat();
}
