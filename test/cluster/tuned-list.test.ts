/** A tuner's list raises max_connections and lowers max_worker_processes. A server without a standby takes both at once. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { OwnApp } from '../support/own-app.js';

let app: OwnApp;
let base: object;

beforeAll(async () => {
  app = await OwnApp.open();
  base = { prefix: app.prefix, nodes: 1, ...(await app.clusterPorts()) };
  app.declare(app.prefix, base);
  await app.mustDeploy();
  await app.sql('create table kept as select 7 as n');
}, 600_000);
afterAll(async () => (app as OwnApp | undefined)?.close());

const shown = async (...names: string[]) =>
  app.sql(`select ${names.map((name) => `current_setting('${name}')`).join(', ')}`);

it('one server takes the list in one deploy', async () => {
  const limits = { max_connections: 200, max_worker_processes: 8 };
  app.declare(app.prefix, {
    ...base,
    postgresSettings: { ...limits, DateStyle: 'iso, dmy', checkpoint_timeout: '30m' },
  });
  await app.mustDeploy();
  expect(await shown(...Object.keys(limits), 'DateStyle', 'checkpoint_timeout')).toBe('200|8|ISO, DMY|30min');
  expect(await app.sql('with added as (insert into kept values (8)) select n from kept')).toBe('7');
  expect(await app.sql("select value from pgraft_get_config() where key = 'failover_enabled'")).toBe('true');
}, 300_000);

it('and has the log of the container that this has replaced', async () => {
  const { status, output } = await app.command(['logs']);
  expect(status, output).toBe(0);
  expect(output).toMatch(/node primary \(1\) starts[^]*has stopped[^]*node primary \(1\) starts/);
});

it('and another list in the deploy that adds a second server', async () => {
  const limits = { max_connections: 50, max_worker_processes: 12 };
  app.declare(app.prefix, { ...base, nodes: 2, postgresSettings: limits });
  await app.mustDeploy();
  expect(await shown(...Object.keys(limits))).toBe('50|12');
  expect(await app.sql('select sum(n) from kept')).toBe('15');
  const status = await app.command(['status']);
  expect(status.status, status.output).toBe(0);
  expect(status.output).not.toContain('waits for a restart');
}, 300_000);
