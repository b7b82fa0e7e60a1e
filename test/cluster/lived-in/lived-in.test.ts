/** One database with a history stays whole through all that moves it, by the commands of the guide. The tests follow each other. */
import { rmSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { condaEnvironment } from '../../support/conda.js';
import { outcomeOf } from '../../support/declared-roles.js';
import { logsOf, removeObjectsWith } from '../../support/docker-objects.js';
import { eventually } from '../../support/eventually.js';
import { watchfulCode } from '../../support/extended-database.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { expectWhole } from '../../support/lived-in/check.js';
import { fillLivedIn } from '../../support/lived-in/contents.js';
import { roles, wholeProps } from '../../support/lived-in/declaration.js';
import { blockIn, withProgram } from '../../support/page-blocks.js';
import { docker, run } from '../../support/shell.js';
import { TwoSites, type SiteName } from '../sites/two-sites.js';
import { ensureLivedInImage, PlainServer } from './plain-server.js';

const deadline = 10 * 60_000;
vi.setConfig({ testTimeout: deadline, hookTimeout: 2 * deadline });

const [moving, backups] = ['guide/move-in.md', 'guide/backups.md'];
const expected = { part: 'whole', wasLoaded: true } as const;

/** It fails a load in a session of the superuser. ANALYZE would run the index's code there too, but as its owner. */
const watched = `${watchfulCode}; drop event trigger on_ddl; drop index guarded_expr_idx`;

let sites: TwoSites;
let serving: SiteName = 'east';
let tools: string;

const primary = async () => sites.app.primary(sites.prefix(serving));
const inShop = (server: string) => async (script: string) =>
  docker('exec', server, 'psql', '-U', 'postgres', '-d', 'shop', '-XAtqc', script);
const expectServed = async () => expectWhole(inShop(await primary()), expected);
const startPlain = async () => PlainServer.start(`${sites.app.prefix}-plain`, `${sites.prefix(serving)}-network`);

/** Types the blocks under these headings in one shell, with the commands of an app. @param names what the reader fills in */
async function type(page: string, headings: readonly string[], names: Record<string, string> = {}): Promise<string> {
  const { env, directory } = sites.app;
  const script = Object.entries(names).reduce(
    (text, [name, value]) => text.replaceAll(name, value),
    withProgram(headings.map((heading) => blockIn(page, heading, 'sh')).join('\n'), directory),
  );
  const own = { PATH: [tools, env['PATH']].join(delimiter), PGRAFT_PREFIX: sites.prefix(serving) };
  const { status, output } = await run('bash', ['-e', '-c', script], {
    cwd: directory,
    env: { ...env, ...own, PGPASSWORD: 'secret' },
    deadline,
  });
  expect(status, output).toBe(0);
  return output;
}

beforeAll(async () => {
  tools = join(await condaEnvironment('postgresql=17'), 'bin');
  ensureLivedInImage();
  sites = await TwoSites.open(wholeProps());
});
showLogsOfFailed(() => ({ logs: async () => logsOf(`name=${sites.app.prefix}`) }));
afterAll(async () => {
  await sites.close();
});

it('moves in, after a trial', async () => {
  const old = await startPlain();
  await old.sql('create role shop login; create role web; create role clerk', 'postgres');
  await old.sql('create database shop owner shop', 'postgres');
  await fillLivedIn(async (script) => old.sql(script), 'whole');
  await old.sql(watched);
  const names = { 'old.example.com/shop': `${old.address}/shop --yes` };
  const sql = inShop(await primary());
  await type(moving, ['Try it'], names);
  await sql('drop database shop_trial with (force)');
  await old.sql('alter system set cron.launch_active_jobs = off');
  await old.sql('select pg_reload_conf()');
  expect(await type(moving, ['Move by a dump'], names)).toMatch(/have got a search_path of their own.*util\.fold/);
  await old.remove();
  // the following steps must cope with functions that name no schema
  await sql(['slug', 'fold', 'is_code'].map((name) => `alter function util.${name} reset search_path;`).join(''));
  await expectServed();
  expect((await run('docker', ['logs', await primary()])).output).toContain('watch ran as pgraft_import');
});

it('has its job named by the review of a lock of its owner', async () => {
  sites.declare('east', { roles: { ...roles, shop: { login: false } } });
  const { output } = await sites.command('east', 'plan');
  sites.declare('east', {});
  expect(output).toMatch(/login: false stops pg_cron job \d+ tick in shop \(as shop\)/);
});

it("keeps its job through a change of its owner's password", async () => {
  const url = async () => sites.url('east', '--role', 'shop', '--driver', 'node-postgres');
  const former = await url();
  await sites.must('east', 'rotate-password', 'shop', '--end-sessions');
  expect(await outcomeOf(former, 'select 1')).toContain('authentication failed');
  expect(await outcomeOf(await url(), "select slug('Café')")).toBe('cafe');
  await expectServed();
});

it('is whole after a failover', async () => {
  const former = await primary();
  await docker('kill', former);
  await eventually(
    'writes',
    async () => sites.sql('east', "select pg_logical_emit_message(true, 'test', '')"),
    Boolean,
    60_000,
  );
  await expectServed();
  await sites.must('east', 'start');
});

it('passes verify, which names the index that it cannot compare with its table', async () => {
  expect(await sites.must('east', 'verify')).toContain('public.products_folded in database shop is not compared');
});

it('is restored, and put back in its place', async () => {
  const sql = inShop(await primary());
  await sites.must('east', 'backup');
  const moment = await sql('select now()');
  await sql('drop table products cascade; select lo_unlink(7002)');
  const output = await type(backups, ['Restore'], { '2026-12-21 17:59:30': moment });
  expect(output).toContain('the copy does not have: EXTENSION pg_cron with its jobs');
  await type(backups, ['Save the jobs of pg_cron', 'Put a whole database back', 'Schedule them again']);
  await expectServed();
});

it('is whole after a disaster recovery, on one server', async () => {
  const { app, store } = sites;
  const prefix = sites.prefix('east');
  await sites.archive('east');
  await store.leave(prefix);
  await removeObjectsWith(`name=${prefix}`);
  sites.forgetFolder();
  rmSync(join(app.directory, 'terraform.platform.tfstate'));
  await sites.mustDeploy('east', { nodes: 1, restoreFrom: { to: 'latest' } });
  await expectServed();
});

it('moves to a second site', async () => {
  await sites.must('east', 'backup');
  await sites.mustDeploy('west', { nodes: 1, ...sites.standby('west') });
  await sites.must('west', 'promote');
  serving = 'west';
  await expectServed();
});

it('moves out, and its roles keep their passwords', async () => {
  const plain = await startPlain();
  const web = new URL(await sites.url(serving, '--role', 'web', '--driver', 'node-postgres'));
  // the file is loaded by the superuser of the new server, as the guide says, and so runs the owner's code there
  await plain.sql('alter role postgres set watch.off = yes', 'postgres');
  const output = await type(moving, ['Move out'], { 'new.example.com': plain.address });
  const inPlain = async (script: string) => plain.sql(script);
  await inPlain(/To start them, run: (.*)/.exec(output)?.[1] ?? output);
  await expectWhole(inPlain, { ...expected, ownsExtension: false, isPinned: false });
  const login = `postgresql://web:${web.password}@${plain.address}/shop`;
  expect(await outcomeOf(login, 'select note from notes')).toBe('of web');
});
