/** The image's PostgreSQL without a cluster around it, to which a test applies declarations. */
import { afterAll, beforeAll, expect } from 'vitest';
import { catalogOf, type Catalog } from '../../cluster/catalog.js';
import { checkSettings } from '../../cluster/settings/checks.js';
import { openSql, type SessionOptions } from '../../scripts/access/sql.js';
import { reconcile, type ReconcileTools } from '../../scripts/catalog/apply.js';
import { passwordOf } from '../../scripts/catalog/passwords.js';
import { queryAt } from '../../scripts/catalog/session.js';
import { outcomeOf, type Ask } from './declared-roles.js';
import { eventually } from './eventually.js';
import { showLogsOfFailed } from './failed-logs.js';
import { ensureImage } from './image.js';
import { logTail } from './server-logs.js';
import { docker, run } from './shell.js';

/** The superuser's password. */
export const key = 'the-superusers';
/** The password of the roles that a test makes by hand. */
export const byHand = 'by-hand';

export function declare(settings: object): Catalog {
  return catalogOf(checkSettings({ ...settings }, 'test')) ?? expect.unreachable();
}

interface Options {
  /** @default - that of this checkout */
  readonly image?: () => string;
  /** Settings of the server, as `name=value`. @default [] */
  readonly settings?: readonly string[];
}

/** Runs the server for the tests of the calling file. It has the role and the database app. */
export function useCatalogServer(name: string, { image = ensureImage, settings = [] }: Options = {}) {
  const container = `pgtest-${process.pid}-${name}`;
  const endpoint = { host: '127.0.0.1', port: 0 };
  const open = (options?: SessionOptions) => openSql(key, options);
  const query = queryAt(endpoint, open);

  beforeAll(async () => {
    const script = `echo ${key} >/tmp/password && initdb -D /tmp/data --no-sync -U postgres --pwfile /tmp/password -E UTF8 &&
      echo 'host all all all scram-sha-256' >/tmp/data/pg_hba.conf &&
      exec postgres -D /tmp/data -c listen_addresses='*' -c fsync=off ${settings.map((one) => `-c ${one}`).join(' ')}`;
    const options = ['--detach', '--rm', '--name', container, '--publish', '127.0.0.1::5432', '--entrypoint', 'sh'];
    await docker('run', ...options, image(), '-c', script);
    endpoint.port = Number((await docker('port', container, '5432')).split(':').at(-1));
    await eventually('PostgreSQL', async () => query('select 1'), Boolean, 60_000);
    await query(`create role app login password '${byHand}'`);
    await query('create database app owner app');
  });
  showLogsOfFailed(() => ({ logs: async () => logTail(container, (await run('docker', ['logs', container])).output) }));
  afterAll(async () => {
    await run('docker', ['rm', '--force', '--volumes', container]);
  });

  /** @returns what it reports */
  async function deploy(declared: object, tools: Partial<ReconcileTools> = {}): Promise<string[]> {
    const lines: string[] = [];
    await reconcile(declare(declared), { query, key, report: { note: (line) => lines.push(line) }, ...tools });
    return lines;
  }

  async function generatedPassword(role: string): Promise<string | undefined> {
    const text = 'select rolpassword from pg_authid where rolname = $1';
    const [row] = await query<{ rolpassword: string | null }>(text, { values: [role] });
    return passwordOf(key, role, row?.rolpassword ?? '');
  }

  const ask: Ask = async (user, database, text) =>
    outcomeOf({ ...endpoint, user, database, password: (await generatedPassword(user)) ?? byHand }, text);

  return { container, superuserPassword: key, endpoint, open, query, deploy, generatedPassword, ask };
}
