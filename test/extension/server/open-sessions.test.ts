/** Which open sessions a change of the declaration ends, and whether the review names just those. One server, no pooler. */
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { catalogOf, type Catalog } from '../../../cluster/catalog.js';
import { checkSettings } from '../../../cluster/settings/checks.js';
import { openDocker } from '../../../scripts/access/docker.js';
import { openSql } from '../../../scripts/access/sql.js';
import { readTasks } from '../../../scripts/catalog/aftermath.js';
import { reconcile } from '../../../scripts/catalog/apply.js';
import { changesOf } from '../../../scripts/catalog/changes.js';
import { readExisting } from '../../../scripts/catalog/existing.js';
import { followUp, readClients, type Places } from '../../../scripts/catalog/follow-up.js';
import type { Server } from '../../../scripts/catalog/open-sessions.js';
import { removedRoles, type Wanted } from '../../../scripts/catalog/removed-roles.js';
import { queryAt } from '../../../scripts/catalog/session.js';
import { systemClock, type Clock } from '../../../scripts/lib/clock.js';
import { finishedIn } from '../../../scripts/operations/deploy/deploy-lines.js';
import { reviewSessions } from '../../../scripts/plan/sessions.js';
import { eventually } from '../../support/eventually.js';
import { holdSession, type HeldSession } from '../../support/held-session.js';
import { ensureImage } from '../../support/image.js';
import { docker, run } from '../../support/shell.js';

const key = 'the-superusers';
const container = `pgtest-${process.pid}-open-sessions`;
const endpoint = { host: '127.0.0.1', port: 0 };
const query = queryAt(endpoint, (options) => openSql(key, options));
const primary: Server = { name: 'primary', query };
const silent: Server = { name: 'replica1', query: async () => Promise.reject(new Error('it does not answer')) };
const held = new Map<string, HeldSession>();

const roles = {
  shop: {},
  ops: { login: false, memberOf: ['shop'] },
  web: { memberOf: ['ops'], settings: { role: 'shop' } },
  analyst: { readOnly: ['shop'] },
  cdc: { replication: true, readOnly: ['shop'] },
};
const databases = { shop: { owner: 'shop' }, crm: { owner: 'app' } };
/** Role, database, and whether it replicates. */
const logins = [
  ...['shop shop', 'web shop', 'web postgres', 'analyst shop', 'analyst postgres', 'app crm', 'app postgres'],
  ...['cdc shop', 'cdc shop logical', 'cdc crm', 'cdc postgres physical', 'legacy shop', 'postgres shop'],
];

beforeAll(async () => {
  const script = `initdb -D /tmp/data --no-sync -U postgres -E UTF8 &&
    printf 'host %s all all trust\\n' all replication >/tmp/data/pg_hba.conf &&
    exec postgres -D /tmp/data -c listen_addresses='*' -c fsync=off`;
  const options = ['--detach', '--rm', '--name', container, '--publish', '127.0.0.1::5432', '--entrypoint', 'sh'];
  await docker('run', ...options, ensureImage(), '-c', script);
  endpoint.port = Number((await docker('port', container, '5432')).split(':').at(-1));
  await eventually('PostgreSQL', async () => query('select 1'), Boolean, 60_000);
  await query('create role app login');
  await deploy(declare());
  await query('create role legacy login in role ops');
});
afterEach(async () => {
  await Promise.all([...held.values()].map(async (session) => session.close()));
  held.clear();
  await deploy(declare());
});
afterAll(async () => {
  await run('docker', ['rm', '--force', '--volumes', container]);
});

function declare(edit: { readonly roles?: object; readonly databases?: object } = {}): Wanted {
  const kept = Object.entries<unknown>({ ...roles, ...edit.roles }).filter(([, role]) => role !== undefined);
  const settings = { roles: Object.fromEntries(kept), databases: { ...databases, ...edit.databases } };
  const declared = catalogOf(checkSettings(settings, 'test')) ?? expect.unreachable();
  return { ...declared, removed: removedRoles(Object.keys(roles), declared) };
}

function placesOf(servers: readonly Server[], clock: Clock = systemClock): Places {
  return { primary: query, servers, poolers: { docker: openDocker(), clock, containers: [], problems: [] } };
}

async function change(declared: Catalog): Promise<void> {
  await reconcile(declared, { query, key, report: { note: () => undefined } });
}

/** @returns what `start` shows of the sessions */
async function deploy(declared: Catalog, places = placesOf([primary])): Promise<string[]> {
  const lines: string[] = [];
  await change(declared);
  await followUp(declared, places, { note: (line) => lines.push(line) });
  return lines.flatMap((line) => finishedIn(`terraform_data.catalog (local-exec): ${line}`, 'test') ?? []);
}

async function review(declared: Catalog, servers = [primary], repair?: string) {
  const existing = await readExisting(declared, query);
  const open = { ...(await readClients(placesOf(servers))), tasks: await readTasks(query) };
  return reviewSessions(open, { declared, existing, due: changesOf(declared, existing), repair });
}

async function holdAll(): Promise<void> {
  for (const login of logins) {
    const [user, database, kind] = login.split(' ');
    const replication = kind && { replication: kind === 'logical' ? 'database' : 'true' };
    held.set(login, await holdSession({ ...endpoint, user, database, ...replication }));
  }
}

async function endedLogins(): Promise<string[]> {
  const answers = await Promise.all([...held.values()].map(async ({ ask }) => ask('SHOW port')));
  return [...held.keys()].filter((_, index) => answers[index] !== '5432');
}

/** Time passes ten times faster than the product sleeps, and without a wait. */
function hurriedClock(): Clock {
  let skipped = 0;
  return {
    now: () => performance.now() + skipped,
    sleep: async (ms) => {
      skipped += 10 * ms;
      return Promise.resolve();
    },
  };
}

const ofWeb = ['web shop', 'web postgres'];
const ofAnalyst = ['analyst shop', 'analyst postgres'];

it.each([
  ['a lock', { roles: { analyst: { login: false, readOnly: ['shop'] } } }, ofAnalyst],
  ['a limit of 0', { roles: { analyst: { connectionLimit: 0, readOnly: ['shop'] } } }, ofAnalyst],
  ['the loss of readOnly', { roles: { analyst: {} } }, ['analyst shop']],
  [
    'the loss of replication',
    { roles: { cdc: { readOnly: ['shop'] } } },
    ['cdc shop logical', 'cdc crm', 'cdc postgres physical'],
  ],
  ["the loss of a group's membership", { roles: { ops: { login: false } } }, [...ofWeb, 'legacy shop']],
  ['the end of inheriting', { roles: { web: { ...roles.web, inherit: false } } }, ['web shop']],
  ['a demotion to a reader', { roles: { web: { readOnly: ['shop'] } } }, ofWeb],
  ['another owner', { databases: { crm: { owner: 'shop' } } }, ['app crm']],
  [
    'another way to the same group',
    { roles: { web: { memberOf: ['shop', 'ops'] }, ops: { login: false, memberOf: ['shop'] } } },
    [],
  ],
  ['another way to connect', { roles: { analyst: { replication: true } } }, []],
  [
    'a removal from the code',
    { roles: { analyst: undefined, cdc: undefined } },
    [...ofAnalyst, 'cdc shop', 'cdc shop logical', 'cdc crm', 'cdc postgres physical'],
  ],
  ['the lock of a group', { roles: { shop: { login: false } } }, ['shop shop']],
])('%s ends the sessions that it concerns, as the review says', async (_, edit, ending) => {
  await holdAll();
  const { warnings } = await review(declare(edit));
  const said = (await deploy(declare(edit))).flatMap((line) => /^✓ ended (.*)/.exec(line)?.[1] ?? []);
  expect(await endedLogins()).toEqual(ending);
  expect(said).toHaveLength(ending.length);
  expect(warnings.join().match(/\d+ (session|replication connection) of \w+( in \w+)?/g) ?? []).toEqual(said);
});

it('ends the sessions of readers in a database that has another name now', async () => {
  await query('create database shop_copy');
  await query('revoke all on database shop_copy from public; grant connect on database shop_copy to pgraft_read_shop');
  await holdAll();
  held.set('in the copy', await holdSession({ ...endpoint, user: 'analyst', database: 'shop_copy' }));
  expect((await review(declare())).warnings.join()).toContain('ends 1 session of analyst in shop_copy,');
  await deploy(declare());
  expect(await endedLogins()).toEqual(['in the copy']);
  await query('drop database shop_copy');
});

it('ends the sessions of a role that was a superuser', async () => {
  await query('alter role analyst superuser');
  await holdAll();
  await deploy(declare());
  expect(await endedLogins()).toEqual(ofAnalyst);
});

it('finishes an interrupted deploy, and only once', async () => {
  const demoted = declare({ roles: { web: { readOnly: ['shop'] } } });
  await holdAll();
  await change(demoted);
  expect(await held.get('web shop')?.ask('select current_user')).toBe('shop');
  const sessions = '1 session of web in postgres and 1 session of web in shop';
  expect((await review(demoted, [primary], 'start')).remarks).toEqual([
    `This plan ends no session; start ends ${sessions}.`,
  ]);
  await deploy(demoted);
  expect(await endedLogins()).toEqual(ofWeb);
  held.set('later', await holdSession({ ...endpoint, user: 'web', database: 'shop' }));
  expect(await deploy(demoted)).toEqual([]);
});

it('ends the sessions of a removed role after an interrupted deploy, also if that was the last role', async () => {
  const emptied = { roles: [], databases: [], drop: [], removed: ['analyst', 'renamed'] };
  await holdAll();
  await change(emptied);
  await expect(holdSession({ ...endpoint, user: 'analyst', database: 'shop' })).rejects.toThrow(/not permitted to log/);
  await expect(deploy(emptied, placesOf([silent], hurriedClock()))).rejects.toThrow(/replica1/);
  await deploy(emptied);
  expect(await endedLogins()).toEqual(ofAnalyst);
});

it('ends what an earlier version has left open', async () => {
  await holdAll();
  await query('alter role analyst nologin password null');
  await deploy(declare({ roles: { analyst: { login: false, readOnly: ['shop'] } } }));
  expect(await endedLogins()).toEqual(ofAnalyst);
});

it('fails until every server has answered, if a right was taken away', async () => {
  const narrowed = declare({ roles: { analyst: {} } });
  const withSilent = () => placesOf([primary, silent], hurriedClock());
  expect((await review(narrowed, [primary, silent])).warnings.join()).toContain('replica1: it does not answer');
  for (let attempt = 0; attempt < 2; attempt++)
    await expect(deploy(narrowed, withSilent())).rejects.toThrow(/replica1; last seen: it does not answer/);
  await deploy(narrowed);
  expect((await review(declare(), [primary, silent])).warnings).toEqual([]);
  expect(await deploy(declare(), withSilent())).toEqual([expect.stringMatching(/not checked: .*replica1/)]);
});

it('says that open sessions keep their settings', async () => {
  await holdAll();
  const slower = declare({ roles: { analyst: { readOnly: ['shop'], settings: { statement_timeout: '5s' } } } });
  const words = 'of analyst outside the pools keep their former settings until they reconnect';
  expect(await review(slower)).toEqual({ warnings: [], remarks: [`Sessions ${words}.`] });
  expect(await deploy(slower)).toEqual([`warning: sessions ${words}`]);
  expect(await endedLogins()).toEqual([]);
});
