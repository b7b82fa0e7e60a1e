import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { WriteLoad } from '../../support/write-load.js';
import { application, FaultCluster, type FaultServer } from '../fault-cluster.js';
import { during } from '../fault.js';
import { saveLogsOfFailed } from '../saved-logs.js';
import { Store } from '../store.js';
import { kill } from '../verbs/containers.js';
import { blockStreaming } from '../verbs/network.js';
import { goesOn, whole } from '../verify.js';

const recovery = 120_000;

/** Completes the current segment without a commit. @returns its name */
async function switchSegment(server: FaultServer): Promise<string> {
  await server.query(`SELECT pg_logical_emit_message(false, 'test', '')`);
  const [row] = await server.query<{ name: string }>('SELECT pg_walfile_name(pg_switch_wal()) AS name');
  return row?.name ?? '';
}

const archiverQuery = `
  SELECT coalesce(last_archived_wal >= $1, false) AS archived,
         EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query ~ 'emit_message') AS waits
    FROM pg_stat_archiver`;

describe('a primary that dies before any standby has streamed from it', () => {
  let cluster: FaultCluster;

  beforeAll(async () => {
    cluster = await FaultCluster.form(3);
    await whole(cluster, 60_000);
  });
  saveLogsOfFailed('reused-timeline', () => cluster);
  afterAll(() => {
    cluster.remove();
  });

  it('R1: has archived nothing, so the next primary can archive a timeline of the same number', async () => {
    const store = await Store.open(cluster);
    const first = await cluster.primary();
    const abandoned = await during(blockStreaming(...cluster.others(first)), async () =>
      during(kill(first), async () => {
        const server = await cluster.primary();
        const segment = await switchSegment(server);
        const archiver = async () => server.query<{ archived: boolean; waits: boolean }>(archiverQuery, [segment]);
        const [seen] = await eventually(
          'the archiver',
          archiver,
          (rows) => rows.some((row) => row.archived || row.waits),
          recovery,
        );
        expect(seen?.archived).toBe(false);
        await kill(server).inject();
        return { server, segment };
      }),
    );
    const next = await cluster.primary(recovery);
    const load = await WriteLoad.begin({ endpoints: cluster.endpoints, login: application, pace: 10 });
    await goesOn(load, recovery).finally(async () => load.end());
    expect((await switchSegment(next)).slice(0, 8)).toBe(abandoned.segment.slice(0, 8));
    await kill(abandoned.server).heal();
    await whole(cluster, recovery);
    expect(await store.missing(load.acknowledgedWrites())).toEqual([]);
  });
});
