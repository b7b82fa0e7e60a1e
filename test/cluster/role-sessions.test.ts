/** What changes of roles and passwords do to clients that are connected: at the servers, the session address and the pools. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { findPassword } from '../../scripts/catalog/passwords.js';
import { readSecrets } from '../../scripts/state/secrets.js';
import { ClusterProject } from '../support/cluster-project.js';
import { outcomeOf } from '../support/declared-roles.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { holdSession, type HeldSession } from '../support/held-session.js';
import { docker, run } from '../support/shell.js';

type Address = 'session' | 'pool' | 'reads' | 'standby';

const context = { nodes: 3, pooler: true, logicalReplication: true, databases: { shop: { owner: 'shop' } } };
const member = { memberOf: ['shop'] };
let roles: Record<string, object | undefined> = {
  shop: {},
  cdc: { replication: true },
  analyst: { readOnly: ['shop'] },
  migrator: { ...member, settings: { role: 'shop' } },
  web: { ...member, settings: { statement_timeout: '30s', timezone: 'UTC' } },
  batch: { ...member, settings: { work_mem: '5MB' } },
  worker: member,
  leaver: member,
  leaked: member,
  api: { ...member, settings: { role: 'shop' } },
  api2: { loginFor: 'api' },
};

/** A deploy runs beside many clients here. */
const patience = { deadline: 480_000 };

let project: ClusterProject;
let primary: string;
let standby: string;
const ports = new Map<Address, number>();
const passwords = new Map<string, string>();
const held: HeldSession[] = [];

async function succeeds(script: string, ...args: string[]): Promise<string> {
  const { status, stdout, output } = await project.npm(script, ...args);
  expect(status, output).toBe(0);
  return stdout;
}

/** As `url` does, which takes seconds for each role. */
async function learnPassword(role: string): Promise<void> {
  const key = readSecrets(project.file('secrets.json'))?.superuser_password ?? expect.unreachable();
  const verifier = await project.sql(primary, `select rolpassword from pg_authid where rolname = '${role}'`);
  passwords.set(role, findPassword([key], role, verifier) ?? expect.unreachable());
}

function login(user: string, address: Address) {
  return { host: '127.0.0.1', port: ports.get(address), user, password: passwords.get(user), database: 'shop' };
}

async function hold(role: string, address: Address): Promise<HeldSession> {
  const session = await holdSession(login(role, address));
  held.push(session);
  expect(await session.ask('select 1')).toBe('1');
  return session;
}

function declare(edit: typeof roles): void {
  roles = { ...roles, ...edit };
  project.configure({ ...context, roles });
}

/** Runs `script` beside the poolers, with libpq's variables for `role`. */
async function asRole(role: string, port: number, script: string) {
  const variables = { PGHOST: project.container('rw'), PGPORT: port, PGUSER: role, PGPASSWORD: passwords.get(role) };
  const options = Object.entries({ ...variables, PGDATABASE: 'shop' }).flatMap(([name, value]) => [
    '--env',
    `${name}=${value ?? ''}`,
  ]);
  return run('docker', ['exec', ...options, project.container(standby), 'bash', '-ec', script], { deadline: 600_000 });
}

const expectEnded = async (session: HeldSession) =>
  eventually('the session to end', async () => Promise.resolve(session.isEnded()), Boolean, 2_000);

beforeAll(async () => {
  project = await ClusterProject.open({ ...context, roles });
  await project.mustStart({}, patience);
  primary = await project.primary();
  standby = primary === 'replica1' ? 'replica2' : 'replica1';
  const published = { session: 'rw 5433', pool: 'rw 5432', reads: 'ro 5432', standby: `${standby} 5432` };
  for (const [address, where] of Object.entries(published)) {
    const [name = '', port = ''] = where.split(' ');
    ports.set(address as Address, Number((await docker('port', project.container(name), port)).split(':').at(-1)));
  }
  for (const role of Object.keys(roles)) await learnPassword(role);
  expect(await outcomeOf(login('shop', 'session'), 'create table orders (author name); select 1')).toBe('1');
}, 600_000);
showLogsOfFailed(() => project);
afterAll(async () => {
  await Promise.all(held.map(async (session) => session.close()));
  await project.close();
});

describe('a deploy that takes rights away and changes settings', () => {
  const open = new Map<string, HeldSession>();
  const sessionOf = (name: string) => open.get(name) ?? expect.unreachable();
  const streams = async () => project.sql(primary, "select count(*) from pg_stat_replication where usename = 'cdc'");
  let stream: ReturnType<typeof asRole>;
  let review: string;
  let deploy: string;
  let inTransaction: string;

  beforeAll(async () => {
    for (const role of ['analyst', 'migrator', 'web', 'batch', 'shop', 'leaver'])
      for (const address of ports.keys()) open.set(`${role} ${address}`, await hold(role, address));
    open.set('in a transaction', await hold('batch', 'pool'));
    await sessionOf('in a transaction').ask('begin');
    stream = asRole('cdc', 5433, 'pg_recvlogical -d shop --slot audit --create-slot --start --no-loop --file -');
    await eventually('the stream', streams, (count) => count === '1', 60_000);
    declare({
      cdc: { login: false },
      leaver: undefined,
      analyst: { login: false, readOnly: ['shop'] },
      migrator: { readOnly: ['shop'] },
      web: {
        ...member,
        settings: { statement_timeout: '5s', timezone: 'Europe/Berlin', search_path: 'billing, public' },
      },
      batch: { ...member, settings: { work_mem: '6MB' } },
    });
    review = (await project.npm('plan')).output;
    deploy = (await project.mustStart({}, patience)).output;
    inTransaction = await sessionOf('in a transaction').ask('show work_mem');
    await sessionOf('in a transaction').ask('commit');
  }, 600_000);

  it('is reviewed with the sessions that it ends, and the settings that stay', () => {
    const said = review.replaceAll(/\s+/g, ' ');
    expect(said).toMatch(/Dangerous.*no longer declares role leaver, which is still in use/);
    for (const text of [said, deploy]) {
      expect(text).toContain('1 replication connection of cdc in shop');
      expect(text).toContain('2 pool clients of analyst in shop');
      expect(text).toMatch(/\d sessions of migrator in shop/);
      expect(text).toContain('pool clients of web keep their former timezone until they reconnect');
      expect(text).not.toMatch(/\d (session|pool client)s? of (web|batch|shop) /);
    }
  });

  it('ends the stream of a locked role', async () => {
    expect(await streams()).toBe('0');
    expect((await stream).output).toContain('terminating connection due to administrator command');
  });

  it.each(['session', 'standby', 'pool', 'reads'])('ends an idle client of a locked role: %s', async (address) => {
    await expectEnded(sessionOf(`analyst ${address}`));
  });

  it.each(['session', 'standby', 'pool', 'reads'] as const)('locks a removed role out: %s', async (address) => {
    await expectEnded(sessionOf(`leaver ${address}`));
    expect(await outcomeOf(login('leaver', address), 'select 1')).toMatch(
      /not permitted to log in|authentication failed/,
    );
  });

  it('lets no client act as a role that it can no longer become', async () => {
    for (const address of ['session', 'standby']) await expectEnded(sessionOf(`migrator ${address}`));
    for (const address of ['pool', 'reads'])
      expect(await sessionOf(`migrator ${address}`).ask('select current_user')).toBe('migrator');
  });

  it.each(['pool', 'reads'] as const)('gives the clients of a pool the new settings: %s', async (address) => {
    const text = `select concat_ws('|', current_setting('statement_timeout'), current_setting('search_path'), current_setting('timezone'))`;
    expect(await outcomeOf(login('web', address), text)).toBe('5s|billing, public|Europe/Berlin');
    expect(await sessionOf(`web ${address}`).ask(text)).toBe('5s|billing, public|UTC');
    expect(await sessionOf(`batch ${address}`).ask('show work_mem')).toBe('6MB');
  });

  it('lets an open transaction of a pool finish, and says that it keeps its settings', async () => {
    expect(deploy).toContain(`a transaction in ${project.container('rw')} is still open`);
    expect(inTransaction).toBe('5MB');
    expect(await sessionOf('in a transaction').ask('show work_mem')).toBe('6MB');
  });

  it('leaves the other sessions open, and nothing to do', async () => {
    for (const address of ports.keys()) expect(await sessionOf(`shop ${address}`).ask('select 1')).toBe('1');
    expect(await sessionOf('web session').ask('show statement_timeout')).toBe('30s');
    expect(await project.sql(primary, "select to_regnamespace('pgraft_unfinished')")).toBe('');
  });
});

describe('rotate-password', () => {
  it('keeps the clients of the pools working, also when they need new server connections', async () => {
    const sessions = [];
    for (const address of ['session', 'pool', 'pool', 'reads', 'reads'] as const)
      sessions.push(await hold('worker', address));
    expect(await succeeds('rotate-password', 'worker')).toContain('Open sessions stay open.');
    for (const session of sessions) expect(await session.ask('begin; select 1')).toBe('1');
    for (const session of sessions) await session.ask('commit');
    for (const name of ['rw', 'ro']) await docker('exec', project.container(name), 'pgraft-pooler', 'reconnect');
    for (const session of sessions) expect(await session.ask('select 1')).toBe('1');
    expect(await outcomeOf(login('worker', 'pool'), 'select 1')).toContain('authentication failed');
  });

  it('ends all clients with --end-sessions, also one that a lagging standby admits meanwhile', async () => {
    const sessions = [];
    for (const address of ports.keys()) sessions.push(await hold('leaked', address));
    const other = await hold('shop', 'pool');
    await project.sql(standby, 'select pg_wal_replay_pause()');
    const rotation = project.npm('rotate-password', 'leaked', '--end-sessions');
    try {
      const atStandby = sessions.at(-1) ?? expect.unreachable();
      await eventually('the first sessions to end', async () => Promise.resolve(atStandby.isEnded()), Boolean, 120_000);
      sessions.push(await hold('leaked', 'standby'));
    } finally {
      await project.sql(standby, 'select pg_wal_replay_resume()');
    }
    const { status, output } = await rotation;
    expect(status, output).toBe(0);
    expect(output).toMatch(/Ended \d sessions of leaked in shop and 2 pool clients of leaked in shop\./);
    for (const session of sessions) await expectEnded(session);
    expect(await other.ask('select 1')).toBe('1');
    await learnPassword('leaked');
    for (const address of ports.keys()) expect(await outcomeOf(login('leaked', address), 'select 1')).toBe('1');
  });

  it("ends the superuser's clients too, and not the cluster's own sessions", async () => {
    await learnPassword('postgres');
    const sessions = [await hold('postgres', 'standby'), await hold('postgres', 'pool')];
    await succeeds('rotate-password', 'postgres', '--end-sessions');
    for (const session of sessions) await expectEnded(session);
    await succeeds('status');
  });
});

it('changes from one login to the other without an error, at the pool and the session address', async () => {
  const inside = [5432, 5433];
  const load = async (role: string) =>
    Promise.all(
      inside.map(async (port) =>
        asRole(
          role,
          port,
          `until [[ -e /tmp/stop-${role} ]]; do
             pgbench -C -n -c 2 -R 8 -T 3 -f - <<<'insert into orders values (session_user)'
           done`,
        ),
      ),
    );
  const orders = async (role: string) =>
    Number(await project.sql(primary, `select count(*) from orders where author = '${role}'`, 'shop'));
  const awaitOrders = async (role: string) => {
    const before = await orders(role);
    await eventually(
      `orders of ${role}`,
      async () => orders(role),
      (count) => count >= before + 20,
      60_000,
    );
  };
  const stop = async (role: string, running: ReturnType<typeof load>) => {
    await docker('exec', project.container(standby), 'touch', `/tmp/stop-${role}`);
    for (const { status, output } of await running) {
      expect(status, output).toBe(0);
      expect(output).toContain('number of failed transactions: 0 ');
      expect(output).not.toMatch(/error|failed transactions: [1-9]/);
    }
  };
  const first = load('api');
  await awaitOrders('api');
  const second = load('api2');
  try {
    await awaitOrders('api2');
    await stop('api', first);
    await succeeds('rotate-password', 'api', '--end-sessions');
    await awaitOrders('api2');
  } finally {
    await stop('api2', second);
  }
  for (const address of ports.keys())
    expect(await outcomeOf(login('api', address), 'select 1')).toContain('authentication failed');
}, 600_000);
