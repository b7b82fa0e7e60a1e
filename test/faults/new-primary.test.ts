import { beforeAll, describe, expect, it } from 'vitest';
import { remarksOf } from '../../scripts/status/remarks.js';
import { eventually } from '../support/eventually.js';
import { shareServers } from '../support/shared-servers.js';
import { checkpointAll, diverge } from './diverge.js';
import { FaultCluster, type FaultServer } from './fault-cluster.js';
import {
  accounts,
  countAccounts,
  createAccounts,
  deadline,
  inApp,
  moveAccounts,
  routeStatus,
  settings,
  switchOver,
} from './newer-pages.js';
import { openScripts, type Scripts } from './scripts-on.js';
import { becomesTrue, setOn } from './standby/own-cluster.js';
import { failCheckpoints } from './verbs/checkpoints.js';
import { kill, start, stop } from './verbs/containers.js';
import { whole } from './verify.js';

let cluster: FaultCluster;
let scripts: Scripts;

shareServers(
  async ({ own, atEnd }) => {
    cluster = own(await FaultCluster.form(3, { settings }));
    scripts = openScripts(cluster);
    atEnd(() => {
      scripts.close();
    });
    await whole(cluster, deadline);
    await createAccounts(await cluster.primary());
  },
  async () => {
    for (const server of cluster.servers) await start(server);
    await whole(cluster, deadline);
  },
);

const remarks = async () => remarksOf(await scripts.view()).join('\n');

it('R19: a new primary hurries one checkpoint, and is rewound after a second failover', async () => {
  const first = await cluster.primary();
  const [second] = cluster.others(first) as [FaultServer];
  // PostgreSQL would write these pages at ten a second
  await inApp(first, 'UPDATE busy SET n = n + 1');
  const since = new Date();
  await switchOver(cluster, second);
  await becomesTrue(second, "(SELECT min_recovery_end_lsn = '0/0' FROM pg_control_recovery())", 30_000);
  await inApp(second, 'CREATE TABLE confirmed ()');
  expect(await remarks()).not.toContain('first checkpoint');

  await diverge(cluster, second);
  // PostgreSQL's own, and the requested one unless no WAL was written between them
  expect((await second.log(since)).match(/checkpoint starting/g)?.length).toBeLessThanOrEqual(2);
  await start(second);
  await whole(cluster, deadline);
  expect(await second.log(since)).toContain('pg_rewind: Done!');
  expect(await second.log(since)).not.toContain('clones instead');
});

describe('a primary that has not finished its first checkpoint', () => {
  const isDelayed = "EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'RecoveryApplyDelay')";
  let promoted: FaultServer;
  let standby: FaultServer;

  beforeAll(async () => {
    const first = await cluster.primary();
    [promoted, standby] = cluster.others(first) as [FaultServer, FaultServer];
    await checkpointAll(first, [promoted, standby]);
    await failCheckpoints(promoted).inject();
    await switchOver(cluster, promoted);
    await moveAccounts(cluster, promoted);
  });

  it('is named by the status', async () => {
    expect(await remarks()).toContain(`${promoted.container} has not finished its first checkpoint`);
  });

  it('R48: admits no application until it has replayed its own WAL, through any restart, whereas its standby opens before', async () => {
    // Without a primary nothing ends this delay, so replay stays where PostgreSQL opens.
    for (const server of [promoted, standby]) await setOn(server, 'recovery_min_apply_delay', '1h');
    await kill(...cluster.others(promoted).filter((server) => server !== standby)).inject();
    await inApp(promoted, 'CREATE TABLE delayed ()');
    await kill(promoted, standby).inject();
    await failCheckpoints(promoted).heal();

    for (const end of [kill, stop, undefined]) {
      await start(promoted);
      await becomesTrue(promoted, isDelayed, deadline);
      expect(await countAccounts(promoted)).toBe('57P03');
      expect((await promoted.status()).message).toContain('the WAL that it wrote as a primary');
      expect(await routeStatus(promoted, '/health')).toBe(503);
      await end?.(promoted).inject();
    }

    await setOn(promoted, 'recovery_min_apply_delay', '0');
    expect(await eventually('an answer', async () => countAccounts(promoted), Number.isInteger, deadline)).toBe(
      accounts,
    );
    expect(await routeStatus(promoted, '/health')).toBe(200);

    await becomesTrue(promoted, "pg_stat_file('pgraft.was_primary', true) IS NULL");
    await setOn(promoted, 'recovery_min_apply_delay', '1h');
    await kill(promoted).inject();
    await start(promoted);
    await becomesTrue(promoted, 'true', deadline);
    expect(await countAccounts(promoted)).toBe(accounts);
    await inApp(promoted, 'TABLE delayed');

    await kill(promoted).inject();
    await start(standby);
    await becomesTrue(standby, isDelayed, deadline);
    expect(await countAccounts(standby)).toBe(accounts);
  });
});
