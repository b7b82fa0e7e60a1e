/** R49: a deploy that lowers a limit leaves nothing behind that stops writes. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { terraformBelow } from '../support/terraform-below.js';
import { eventually } from '../support/eventually.js';
import { OwnApp } from '../support/own-app.js';
import { docker, run } from '../support/shell.js';

vi.setConfig({ testTimeout: 20 * 60_000, hookTimeout: 10 * 60_000 });

let app: OwnApp;
let ports: object;

function declare(connections: number): void {
  const postgresSettings = { shared_buffers: '32MB', max_connections: connections };
  app.declare(app.prefix, { prefix: app.prefix, ...ports, postgresSettings });
}

async function expectLowered(): Promise<void> {
  const query = "select current_setting('max_connections'), failover_enabled from pgraft_get_cluster_status()";
  const ask = async (server: string) => docker('exec', server, 'psql', '-XAtc', query);
  expect(await Promise.all(Object.keys(await app.servers()).map(ask))).toEqual(['60|t', '60|t', '60|t']);
}

beforeEach(async () => {
  app = await OwnApp.open();
  ports = await app.clusterPorts();
});
afterEach(async () => app.close());

it('the others write after a deploy was cancelled as the primary stopped, and the next one lowers', async () => {
  declare(120);
  await app.mustDeploy();
  await app.sql('create table kept as select 1 as n');
  const primary = await app.primary();

  declare(60);
  let isCancelled = false;
  const cancelled = await app.deploy((output) => {
    if (isCancelled || !/docker_container\.\S+ Destroying/.test(output)) return;
    isCancelled = true;
    for (const { pid } of terraformBelow(process.pid, process.env['TERRAFORM_BINARY_NAME'] ?? 'terraform'))
      process.kill(pid, 'SIGTERM');
  });
  expect([isCancelled, cancelled.status], cancelled.output).toEqual([true, 1]);
  // the signal may have come before Docker's stop, or after the removal
  await run('docker', ['stop', primary]);
  expect.soft((await app.command(['status'])).output).toContain('failover is paused by a deploy');
  await eventually('a write', async () => app.sql('update kept set n = 2'), Boolean, 75_000, 1_000);

  await app.mustDeploy();
  await expectLowered();
  expect(await app.sql('select n from kept')).toBe('2');
});

it('released servers are replaced before failover is paused', async () => {
  await app.withRelease('f393f428', async () => {
    declare(120);
    await app.mustDeploy();
  });
  declare(60);
  await app.mustDeploy();
  await expectLowered();
  const events = await docker('exec', await app.primary(), 'psql', '-XAtc', 'select * from pgraft_get_events()');
  expect(events.match(/pause_limit|failover_enabled = "false"/g)).toEqual([
    'pause_limit',
    'failover_enabled = "false"',
  ]);
});
