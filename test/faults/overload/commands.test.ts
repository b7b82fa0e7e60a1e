/** What the commands make of a server that is slow, silent or full, each brought about exactly. */
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { watchServers } from '../../../scripts/access/sign-of-life.js';
import { asSuperuser } from '../../../scripts/access/sql.js';
import { readPressures } from '../../../scripts/status/pressure.js';
import { remarksOf } from '../../../scripts/status/remarks.js';
import { eventually } from '../../support/eventually.js';
import { docker } from '../../support/shell.js';
import { FaultCluster, type FaultServer } from '../fault-cluster.js';
import { during, type Fault } from '../fault.js';
import { saveLogsOfFailed } from '../saved-logs.js';
import { openScripts, type Scripts } from '../scripts-on.js';
import { kill } from '../verbs/containers.js';
import { stopProcess } from '../verbs/processes.js';
import { unhurried, whole } from '../verify.js';
import { noFreeConnection } from './loads.js';

const recovery = 120_000;

let cluster: FaultCluster;
let scripts: Scripts;

beforeAll(async () => {
  cluster = await FaultCluster.form(3, { logicalReplication: true });
  scripts = openScripts(cluster);
  await whole(cluster, recovery, unhurried);
});
saveLogsOfFailed('overload', () => cluster);
afterEach(async () => {
  await whole(cluster, recovery, unhurried);
}, 2 * recovery);
afterAll(() => {
  scripts.close();
  cluster.remove();
});

async function standby(): Promise<FaultServer> {
  return cluster.others(await cluster.primary())[0] as FaultServer;
}

/** Each new connection waits seven seconds before its greeting is answered. */
function slowLogins(server: FaultServer): Fault {
  // psql waits for its login without a limit
  const alter = async (change: string) => {
    await server.exec(...asSuperuser, '--command', `ALTER SYSTEM ${change}`, '--command', 'SELECT pg_reload_conf()');
  };
  return {
    what: `logins at ${server.name} are slow`,
    inject: async () => alter('SET pre_auth_delay = 7'),
    heal: async () => alter('RESET pre_auth_delay'),
  };
}

async function isAlive({ endpoint }: FaultServer): Promise<boolean> {
  return watchServers(scripts.live.docker, scripts.live.prefix).isAlive(endpoint, new AbortController().signal);
}

describe('a slow server', () => {
  it('is waited for by the status, which says that it is slow', async () => {
    const server = await standby();
    const { status, stdout, stderr } = await during(slowLogins(server), async () => scripts.npm('status'));
    expect(status, stdout).toBe(0);
    expect(stderr).toContain(`${server.container} is slow to answer, but it runs`);
    expect(stdout).toContain(`- ${server.container} is slow to answer`);
  });

  it('is waited for by a switchover', async () => {
    const [primary, next] = [await cluster.primary(), await standby()];
    const { status, output } = await during(slowLogins(next), async () => scripts.npm('switchover', next.name));
    expect(status, output).toBe(0);
    expect(await cluster.primary()).not.toBe(primary);
  });
});

describe('a sign of life', () => {
  it('comes from the postmaster alone, as of a release without HTTP, and leaves nothing in the log', async () => {
    const server = await standby();
    const since = new Date();
    expect(await during(stopProcess(server, 'consensus worker'), async () => isAlive(server))).toBe(true);
    expect(await server.log(since)).not.toMatch(/GSS|startup packet|could not (receive|accept)/);
  });

  it('does not come from a paused server', async () => {
    const server = await standby();
    await docker('pause', server.container);
    try {
      expect(await isAlive(server)).toBe(false);
    } finally {
      await docker('unpause', server.container);
    }
  });

  it('ends when a server is cut off, although docker exec reaches it', async () => {
    const server = await standby();
    await docker('network', 'disconnect', cluster.network, server.container);
    try {
      await eventually(
        'silence',
        async () => isAlive(server),
        (is) => !is,
        recovery,
      );
    } finally {
      await docker('network', 'connect', cluster.network, server.container);
    }
  });
});

describe('without a free connection', () => {
  it('on the primary, the status is true and says what it lacks, and a switchover says why it does nothing', async () => {
    const primary = await cluster.primary();
    const { current_term: term } = await primary.status();
    const [page, switchover] = await during(noFreeConnection(primary), async () =>
      Promise.all([scripts.npm('status'), scripts.npm('switchover')]),
    );
    expect(page.status).toBe(1);
    expect(page.stdout).toContain(`Leader: Node ${primary.id}`);
    expect(page.stdout).toContain(`state=leader, term=${term}`);
    expect(page.stdout).toContain('Quorum: 3 of 3 voters answer');
    expect(page.stdout.match(/streaming \(quorum\)/g)).toHaveLength(2);
    expect(page.stdout.split('Cluster is not healthy')[1]?.match(/^- .*/gm)).toEqual([
      expect.stringMatching(`${primary.container}: it has no free connection .* could not check .*the backups`),
    ]);
    expect(switchover.status).toBe(1);
    expect(switchover.output).toMatch(/is the primary, and cannot be asked .* no free connection.*nothing was changed/);
    expect(await cluster.primary()).toBe(primary);
  });

  it('on any server, the status still sees that a standby has died', async () => {
    const [primary, dead] = [await cluster.primary(), await standby()];
    const other = cluster.others(primary).find((server) => server !== dead) as FaultServer;
    const full = async (server: FaultServer, work: () => Promise<string>) => during(noFreeConnection(server), work);
    const status = async () => (await scripts.npm('status', '--json')).stdout;
    const json = await during(kill(dead), async () => full(primary, async () => full(other, status)));
    expect(JSON.parse(json)).toMatchObject({
      ...{ healthy: false, leader: primary.id, primary: primary.id, down: [{ id: dead.id }] },
      problems: expect.arrayContaining([expect.stringContaining('no free connection')]) as unknown,
      ...{ quorum: { up: 2, met: true }, failover: { safe: false }, synchronous: { needed: 1, inForce: true } },
    });
  });
});

it('the status names the slot of a dead standby that holds vacuum back, and the transaction age', async () => {
  const [primary, dead] = [await cluster.primary(), await standby()];
  const { sql } = scripts.live;
  if (sql === undefined) throw new Error('the password is known');
  const horizon = `SELECT xmin FROM pg_replication_slots WHERE slot_name = 'pgraft_node_${dead.id}' AND xmin IS NOT NULL`;
  await eventually(
    'its feedback',
    async () => primary.query(horizon),
    (rows) => rows.length === 1,
    recovery,
  );
  const read = async () => (await readPressures(sql, [primary], 30_000))[0];
  expect((await read())?.absentMembers).toEqual([]);
  await during(kill(dead), async () => {
    await primary.query('SELECT pg_current_xact_id()');
    const pressure = await eventually('its absence', read, (one) => one?.absentMembers?.length === 1, recovery);
    expect(pressure?.transactionAge).toBeGreaterThan(0);
    const view = { ...(await scripts.view()), pressures: pressure === undefined ? [] : [pressure] };
    const remark = expect.stringMatching(
      `${dead.container} has not streamed for 1d.* holds vacuum back by [1-9]`,
    ) as unknown;
    expect(remarksOf(view)).not.toContainEqual(expect.stringContaining('vacuum'));
    expect(remarksOf({ ...view, takenAt: new Date(Date.now() + 90_000_000).toISOString() })).toContainEqual(remark);
  });
});
