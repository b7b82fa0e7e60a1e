/** Each site calls its own URL while the code asks for that, and otherwise none. */
import { expect } from 'vitest';
import { run } from '../../support/shell.js';
import { sitesOf } from './model.js';
import type { Team } from './team.js';

/** Milliseconds. A cluster that is well calls every minute, in rounds of 15 seconds. */
const longestGap = 75_000;
const record = '/var/lib/postgresql/cluster/records/heartbeat.json';

export async function expectHeartbeats(team: Team): Promise<void> {
  const isOn = team.model.on.includes('heartbeat');
  for (const site of sitesOf(team.model)) {
    for (const server of await team.servers(site)) {
      const { stdout } = await run('docker', ['exec', server, 'cat', record]);
      const paths = [...stdout.matchAll(/http:\/\/[^/]+(\/\w+)/g)].map(([, path]) => path);
      expect(paths, `the heartbeat that ${server} knows`).toEqual(isOn ? [`/${site}`] : []);
    }
    if (isOn) await team.receiver.first(`/${site}`, Date.now() - longestGap);
  }
}
