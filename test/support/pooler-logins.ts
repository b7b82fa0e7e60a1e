/** Logins through a pooler that PostgreSQL itself would refuse. PgBouncer must refuse them too: it has pooled connections. */
import { randomBytes } from 'node:crypto';
import pg from 'pg';
import { verifierOf } from '../../scripts/lib/verifier.js';
import { eventually } from './eventually.js';

/** Runs statements as superuser on the primary, and returns the value that they select. */
type Sql = (text: string) => Promise<string>;

/** Of 127.0.0.1. */
type Pooler = Pick<pg.ClientConfig, 'port' | 'ssl'>;

interface Login {
  readonly user: string;
  readonly password: string;
  /** @default postgres */
  readonly database?: string;
}

const deadline = 20_000;
const admitted = 'admitted';
const refusal = /^(SASL authentication failed|no such user|not allowed|username too long)$/;
/** The driver refuses to send an empty password. HMAC pads its key with zeros, so this one gives the same proof. */
const empty = '\0';

const alter = (change: string) => (role: string) => `alter role ${role} ${change}`;
const locks = {
  expired: alter("valid until '2000-01-01'"),
  'without a password': alter('password null'),
  'with an MD5 hash': alter(`password 'md5${'0'.repeat(32)}'`),
  NOLOGIN: alter('nologin'),
  'with CONNECTION LIMIT 0': alter('connection limit 0'),
  dropped: (role: string) => `drop role ${role}`,
};

/**
 * Uses roles through the pooler, locks them, tries to log in, and unlocks them. The password of `postgres` differs
 * meanwhile, so run one call at a time.
 *
 * @returns a line for each login that was wrongly admitted or refused
 */
export async function wrongLogins(pooler: Pooler, sql: Sql): Promise<string[]> {
  const id = randomBytes(4).toString('hex');
  const password = randomBytes(16).toString('hex');
  const wrong: string[] = [];
  const expectAdmitted = async (who: string, login: Login) => {
    const outcome = await attempt(pooler, login);
    if (outcome !== admitted) wrong.push(`${who}: ${outcome}`);
  };
  const expectRefused = async (who: string, login: Omit<Login, 'password'>, others: Record<string, string> = {}) => {
    for (const [which, guess] of Object.entries({ 'password md5': 'md5', 'empty password': empty, ...others })) {
      const outcome = await attempt(pooler, { ...login, password: guess });
      if (!refusal.test(outcome)) wrong.push(`${who}, ${which}: ${outcome}`);
    }
  };
  const own = { 'own password': password };
  const roles = Object.entries(locks).map(([state, lock], index) => ({ state, lock, user: `locked_${id}_${index}` }));
  // as long as a name can be: PostgreSQL cuts a longer one to this
  const valid = `valid_${id}`.padEnd(63, '_');
  const control = `control_${id}`;
  const names = [valid, control, ...roles.map(({ user }) => user)];
  const usable = `login password '${password}' valid until 'infinity' connection limit -1`;
  const superuser = await sql("select quote_nullable(rolpassword) from pg_authid where rolname = 'postgres'");
  try {
    await replicate(sql, [
      ...names.map((name) => `create role ${name} ${usable}`),
      `alter role postgres password '${password}'`,
      // ALTER ROLE does not store an empty password
      `update pg_authid set rolpassword = '${verifierOf('')}' where rolname = '${control}'`,
    ]);
    await expectAdmitted('a role whose password is empty', { user: control, password: empty });
    for (const user of [valid, 'postgres', ...roles.map((role) => role.user)])
      await expectAdmitted(`${user} before any lock`, { user, password });
    await expectRefused('the console as postgres', { user: 'postgres', database: 'pgbouncer' }, own);

    await replicate(sql, [...roles.map(({ lock, user }) => lock(user)), 'alter role postgres password null']);
    for (const { state, user } of roles) await expectRefused(`a role ${state}`, { user }, own);
    for (const user of ['postgres', 'pgbouncer', 'pgraft_pooler', 'pg_lookup']) {
      for (const database of ['postgres', 'pgbouncer'])
        await expectRefused(`${user} in database ${database}`, { user, database }, own);
    }
    await expectRefused('an unknown role', { user: `unknown_${id}` });
    for (const length of [64, 127, 128])
      await expectRefused(`a name of ${length} bytes`, { user: valid.padEnd(length, '_') }, own);
    await expectRefused('a valid role', { user: valid });
    await expectAdmitted('a valid role', { user: valid, password });

    await replicate(
      sql,
      roles.map(({ state, user }) => `${state === 'dropped' ? 'create' : 'alter'} role ${user} ${usable}`),
    );
    for (const { state, user } of roles) await expectAdmitted(`a role no longer ${state}`, { user, password });
  } finally {
    await replicate(sql, [`alter role postgres password ${superuser}`, `drop role if exists ${names.join(', ')}`]);
  }
  return wrong;
}

/** Ways to close a database, and whether they concern a superuser too. */
const closures = [
  { close: 'revoke connect on database % from public', open: 'grant connect on database % to public', all: false },
  { close: 'alter database % connection limit 0', open: 'alter database % connection limit -1', all: false },
  { close: 'alter database % allow_connections false', open: 'alter database % allow_connections true', all: true },
];

/** As wrongLogins(), for a database that is closed to a role while the pool has a connection for it. */
export async function wrongDatabaseLogins(pooler: Pooler, sql: Sql): Promise<string[]> {
  const id = randomBytes(4).toString('hex');
  const password = randomBytes(16).toString('hex');
  const [user, superuser] = [`user_${id}`, `super_${id}`];
  // pgraft-lookup passes the name on among the options of a login
  const database = `é\\ -crole=app '${id}`;
  const onDatabase = (statement: string) => statement.replace('%', `"${database}"`);
  const wrong: string[] = [];
  const expectLogin = async (when: string, login: Omit<Login, 'password'>, isAdmitted: boolean) => {
    const outcome = await attempt(pooler, { database, password, ...login });
    if (isAdmitted ? outcome !== admitted : !refusal.test(outcome)) wrong.push(`${login.user} ${when}: ${outcome}`);
  };
  await sql(onDatabase('create database %'));
  try {
    await replicate(sql, [
      `create role ${user} login password '${password}'`,
      `create role ${superuser} login superuser connection limit 0 password '${password}'`,
    ]);
    for (const { close, open, all } of closures) {
      for (const name of [user, superuser]) await expectLogin(`before ${close}`, { user: name }, true);
      await replicate(sql, [onDatabase(close)]);
      await expectLogin(`after ${close}`, { user }, false);
      await expectLogin(`after ${close}`, { user: superuser }, !all);
      await expectLogin(`in another database, after ${close}`, { user, database: 'postgres' }, true);
      await replicate(sql, [onDatabase(open)]);
    }
  } finally {
    await sql(onDatabase('drop database % with (force)'));
    await sql(`drop role if exists ${user}, ${superuser}`);
  }
  return wrong;
}

/** Returns once the standbys have replayed the statements, because the pooler for reads looks passwords up there. */
async function replicate(sql: Sql, statements: readonly string[]): Promise<void> {
  await sql(statements.join(';'));
  const position = await sql('select pg_current_wal_flush_lsn()');
  const behind = async () => sql(`select count(*) from pg_stat_replication where replay_lsn < '${position}'`);
  await eventually('the standbys to replay the change of roles', behind, (count) => count === '0', deadline);
}

/** @returns `admitted`, or the error */
async function attempt(pooler: Pooler, { database = 'postgres', ...login }: Login): Promise<string> {
  const timeouts = { connectionTimeoutMillis: deadline, query_timeout: deadline };
  const client = new pg.Client({ host: '127.0.0.1', ...pooler, database, ...login, ...timeouts });
  try {
    await client.on('error', () => undefined).connect();
    await client.query(database === 'pgbouncer' ? 'show version' : 'select 1');
    return admitted;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  } finally {
    await client.end();
  }
}
