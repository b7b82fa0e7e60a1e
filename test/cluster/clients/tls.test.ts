/** The URLs of a cluster that requires TLS, with the real drivers. */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { authorityVariableOf, type Driver } from '../../../scripts/status/driver-urls.js';
import { issued, writeIdentity } from '../../support/certificates.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { docker } from '../../support/shell.js';
import { runClient } from './installed.js';
import { ClientSite } from './site.js';
import { addresses, programs, roles } from './url-forms.js';

let site: ClientSite;

beforeAll(async () => {
  site = await ClientSite.open({ tls: true, requireTls: true });
  await site.start();
});
showLogsOfFailed(() => site.project);
afterAll(async () => {
  await site.close();
});

const withAsyncpg = `
import asyncio, asyncpg, sys
async def ask(url):
    connection = await asyncpg.connect(url)
    print("standby" if await connection.fetchval("select pg_is_in_recovery()") else "primary")
    await connection.close()
for url in sys.argv[1:]:
    asyncio.run(ask(url))`;
const withPsql = `for url; do
  psql "$url" -XAtc "select case when pg_is_in_recovery() then 'standby' else 'primary' end"
done`;
const clients: typeof programs = [...programs, ['asyncpg', [['python', '-c', withAsyncpg]]]];

async function urlsAt(among: readonly string[][], ...options: string[]): Promise<string[]> {
  const urls = [];
  for (const address of among) urls.push(await site.url(...address, ...options));
  return urls;
}

async function runTrusting(ca: string, driver: Driver, commands: readonly string[][], among: readonly string[][]) {
  const urls = await urlsAt(among, '--driver', driver, '--ca', ca);
  const variable = authorityVariableOf(driver);
  const environment = variable === undefined ? [] : ['env', `${variable}=${ca}`];
  return Promise.all(commands.map(async (command) => runClient([...environment, ...command, ...urls])));
}

it.each(clients)('lead %s to the right server at every address', async (driver, commands) => {
  for (const { output } of await runTrusting(site.project.file('ca.crt'), driver, commands, addresses))
    expect(output).toBe(roles);
});

it.each(clients)("have %s refuse another CA's certificate", async (driver, commands) => {
  const { ca } = writeIdentity(site.project.directory, await issued());
  for (const { status, output } of await runTrusting(ca, driver, commands, [['--session']])) {
    expect(status).not.toBe(0);
    expect(output).toMatch(/certificate/i);
  }
});

it('lead psql in a container to the right server at every address, once it has the CA', async () => {
  const urls = await urlsAt(addresses, '--container');
  expect((await site.inContainer(withPsql, ...urls)).output).toContain('"/run/db/ca.crt" does not exist');
  await docker('exec', '--user=root', site.project.container('tools'), 'install', '-d', '-m777', '/run/db');
  await site.inContainer('printf %s "$1" >/run/db/ca.crt', readFileSync(site.project.file('ca.crt'), 'utf8'));
  expect((await site.inContainer(withPsql, ...urls)).output).toBe(roles);
});
