/** R49: a released server applies a timed pause of failover, and its end, as the others do. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { canTimePause } from '../../scripts/migrations/untimed-pause.js';
import { eventually } from '../support/eventually.js';
import { releasedImage } from '../support/released-image.js';
import { FaultCluster, FaultServer } from './fault-cluster.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { openScripts, type Scripts } from './scripts-on.js';
import { stop } from './verbs/containers.js';
import { whole } from './verify.js';

const deadline = 120_000;
let cluster: FaultCluster;
let scripts: Scripts;
let image: string;

beforeAll(async () => {
  image = await releasedImage('f393f428');
  cluster = await FaultCluster.form(3);
  scripts = openScripts(cluster);
  await whole(cluster, deadline);
}, 20 * 60_000);
saveLogsOfFailed('mixed-pause', () => cluster);
afterAll(() => {
  scripts.close();
  cluster.remove();
});

it(
  'rejects no entry, and tells a deploy that it could not end the pause',
  async () => {
    const primary = await cluster.primary();
    const [released] = cluster.others(primary) as [FaultServer];
    const isEnabled = async () =>
      (await released.query('SELECT failover_enabled FROM pgraft_get_cluster_status()'))[0]?.['failover_enabled'] ===
      true;
    expect(canTimePause(await scripts.view())).toBe(true);
    await primary.query("SELECT pgraft_set_config('pause_limit', '600')");

    const place = { prefix: cluster.network.replace(/-network$/, ''), network: cluster.network, image };
    await stop(released).inject();
    released.node.removeContainer();
    FaultServer.declare(place, released.id, released.port, {}).node.create();
    await whole(cluster, deadline);
    expect(await isEnabled()).toBe(false);
    expect(canTimePause(await scripts.view())).toBe(false);

    await primary.query("SELECT pgraft_set_config('pause_limit', '1')");
    await eventually('the end of the pause', isEnabled, Boolean, deadline);
    const events = "SELECT * FROM pgraft_get_events() e WHERE e::text LIKE '%config_changed%'";
    expect(await released.query(events)).toEqual(await primary.query(events));
    expect(await released.log()).not.toContain('does not fit the state');
  },
  8 * 60_000,
);
