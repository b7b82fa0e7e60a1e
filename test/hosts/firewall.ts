/** What `provision` installs of the firewall, for a test host, which has no systemd. */
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { firewallFiles } from '../../scripts/access/firewall.js';
import { eventually } from '../support/eventually.js';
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
