/** What somebody on the switch can read. The same steps without TLS show that the capture would find each marker. */
import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { application, FaultCluster, type FaultServer } from '../faults/fault-cluster.js';
import { during } from '../faults/fault.js';
import { saveLogsOfFailed } from '../faults/saved-logs.js';
import { kill, start } from '../faults/verbs/containers.js';
import { unhurried, verify, whole } from '../faults/verify.js';
import { asSuperuser, shareCheckpoint, writeAlone } from '../faults/write-alone.js';
import { eventually } from '../support/eventually.js';
import { everyStandbyReplayed } from '../support/missing-rows.js';
import { secrets } from '../support/node-container.js';
import { major } from '../support/postgres-version.js';
import { WriteLoad } from '../support/write-load.js';
import { psql } from './application.js';
import { issueCertificates } from './certificates.js';
import { openRig, type Rig } from './rig.js';
import { capture } from './rig/capture.js';

const deadline = 120_000;

let rig: Rig;
let cluster: FaultCluster;

const isWhole = async () => whole(cluster, deadline, unhurried);
/** Several, since one may be split between two packets. */
const insert = (marker: string) => `INSERT INTO marked SELECT '${marker}' FROM generate_series(1, 100)`;

/** On the primary itself, so that only the servers send it; and until the standbys that run have it. */
async function mark(marker: string, standbys: readonly FaultServer[]): Promise<void> {
  const primary = await cluster.primary(deadline);
  await asSuperuser(primary, insert(marker), 'CHECKPOINT');
  await everyStandbyReplayed(
    primary,
    standbys.filter((server) => server !== primary),
    deadline,
  );
}

async function cloneStandby(): Promise<void> {
  const [standby] = cluster.others(await cluster.primary(deadline)) as [FaultServer];
  // the copy takes the place of the data directory
  const inode = async () => standby.exec('stat', '--format=%i', `/var/lib/postgresql/${major}/main`);
  const before = await inode();
  await standby.exec('pgraft-node', 'reinit');
  await eventually(`a clone of ${standby.name}`, inode, (now) => now !== before, deadline);
  await isWhole();
}

/** Each gives the packets of its own step, in which the servers or a client have to send the marker. */
const steps: Readonly<Record<string, (marker: string) => Promise<Buffer>>> = {
  "a client's row": async (marker) =>
    capture(rig, async () => {
      await (await cluster.primary()).query('SELECT $1::text', [marker]);
    }),
  'a new password': async (marker) =>
    capture(rig, async () => {
      await (await cluster.primary()).query(`CREATE ROLE secretive LOGIN PASSWORD '${marker}'`);
    }),
  'a replicated row': async (marker) => capture(rig, async () => mark(marker, cluster.servers)),
  'a row during a clone': async (marker) => {
    await mark(marker, cluster.servers);
    return capture(rig, cloneStandby);
  },
  'a row during a rewind': async (marker) => {
    const [old, since] = [await cluster.primary(), new Date()];
    // the stream of a fresh clone has sent nothing yet, and would not be stopped
    await mark('unmarked', cluster.servers);
    await shareCheckpoint(old);
    await writeAlone(old);
    await kill(old).inject();
    await mark(marker, cluster.others(old));
    const packets = await capture(rig, async () => {
      await start(old);
      await isWhole();
    });
    expect(await old.log(since)).toContain('pg_rewind: Done!');
    return packets;
  },
  'a Raft entry after an election': async (marker) =>
    capture(rig, async () => {
      await during(kill(await cluster.primary()), async () =>
        asSuperuser(await cluster.primary(deadline), `SELECT pgraft_set_config('cluster_name', '${marker}')`),
      );
      await isWhole();
    }),
};

async function form(tls: string | undefined): Promise<void> {
  cluster = await FaultCluster.formOn(rig, { tls });
  await isWhole();
}

beforeAll(async () => {
  rig = await openRig(3);
});
saveLogsOfFailed('encryption', () => cluster);
afterAll(async () => rig.close());

describe.each([
  { what: 'without TLS, a capture has', isReadable: true },
  { what: 'with TLS, a capture does not have', isReadable: false },
])('$what', ({ isReadable }) => {
  beforeAll(async () => {
    await form(isReadable ? undefined : (await issueCertificates(rig)).lines);
    await asSuperuser(await cluster.primary(), 'CREATE TABLE marked (line text)');
    return () => {
      cluster.remove();
    };
  });

  it.each(Object.entries(steps))('%s', async (_, step) => {
    const marker = `marker${randomBytes(8).toString('hex')}`;
    const packets = await step(marker);
    expect(packets.includes(marker)).toBe(isReadable);
    if (!isReadable) expect(Object.values(secrets).filter((secret) => packets.includes(secret))).toEqual([]);
  });
});

it('with an expired certificate and CA, which clients refuse, failover and clone go on', async () => {
  const { lines, authority } = await issueCertificates(rig, { expired: true });
  await form(lines);
  const url = `postgresql://app@${rig.host(1).address}/app?sslmode=verify-full&sslrootcert=${authority}`;
  const { stderr } = await psql((command) => rig.asOperator(command), url, 'select 1');
  expect(stderr).toContain('certificate verify failed');

  const load = await WriteLoad.begin({ endpoints: cluster.endpoints, login: application, pace: 50, retry: unhurried });
  try {
    const old = await cluster.primary();
    expect(await during(kill(old), async () => cluster.primary(deadline))).not.toBe(old);
    await isWhole();
    await cloneStandby();
    expect(await verify(cluster, load, deadline)).toMatchObject({ lost: [], stale: [], stuck: undefined });
  } finally {
    await load.end();
  }
});
