/** R37: the status and the metrics know whether the standbys reach each other. */
import { expect, it, onTestFinished } from 'vitest';
import { failoverSafety } from '../../scripts/status/failover.js';
import { problemsOf } from '../../scripts/status/health.js';
import { remarksOf } from '../../scripts/status/remarks.js';
import { eventually } from '../support/eventually.js';
import { shareServers } from '../support/shared-servers.js';
import { FaultCluster, type FaultServer } from './fault-cluster.js';
import { pictureIsComplete } from './picture.js';
import { openScripts, type Scripts } from './scripts-on.js';
import { blockStreaming, partition } from './verbs/network.js';
import { whole } from './verify.js';

const deadline = 45_000;
const checkInterval = 500;
let cluster: FaultCluster;
let scripts: Scripts;
let formed: Date;
let primary: FaultServer;
let one: FaultServer;
let other: FaultServer;

shareServers(async ({ own, atEnd }) => {
  cluster = own(await FaultCluster.form(3, { settings: "shared_buffers = '32MB'\nlog_connections = on" }));
  scripts = openScripts(cluster);
  atEnd(() => {
    scripts.close();
  });
  await whole(cluster, 120_000);
  formed = new Date();
  primary = await cluster.primary();
  [one, other] = cluster.others(primary) as [FaultServer, FaultServer];
});

const metrics = async () =>
  primary.exec(
    'bash',
    '-c',
    'exec 3<>/dev/tcp/127.0.0.1/8008; printf "GET /metrics HTTP/1.0\\r\\n\\r\\n" >&3; cat <&3',
  );
const reasons = async () => failoverSafety(await scripts.view()).reasons.join('\n');

it('two standbys that do not reach each other are named, and failover is not safe', async () => {
  const cut = partition(cluster, one, 'from', other);
  onTestFinished(async () => cut.heal());
  await cut.inject();
  const pair = `${other.container} does not reach Raft port ${one.node.raftPort} of ${one.container}`;
  await eventually('the pair to be named', reasons, (seen) => seen.includes(pair), deadline);

  const { status, stdout } = await scripts.npm('status');
  expect(stdout).toMatch(/^Failover safe now: no: no standby could take over, because /m);
  expect(status).toBe(1);
  const samples = (await metrics()).split('\n');
  expect(samples).toContain('pgraft_failover_safe 0');
  expect(samples).toContain('pgraft_failover_unsafe_reason{reason="standbys_apart"} 1');
  expect(samples).toContain(`pgraft_link_broken{from="${other.name}",to="${one.name}",port="raft"} 1`);

  await cut.heal();
  await pictureIsComplete(primary, deadline);
  expect(failoverSafety(await scripts.view())).toEqual({ safe: true, reasons: [] });
});

it("a standby that is kept from PostgreSQL's port is a remark while it could take over itself", async () => {
  const blocked = blockStreaming(one);
  onTestFinished(async () => blocked.heal());
  await blocked.inject();
  const pair = `${one.container} does not reach PostgreSQL port 5432 of ${other.container}`;
  const isNamed = (view: Awaited<ReturnType<Scripts['view']>>) => remarksOf(view).some((line) => line.includes(pair));
  const view = await eventually('the pair to be named', async () => scripts.view(), isNamed, deadline);

  expect(problemsOf(view)).toEqual([]);
  expect(failoverSafety(view)).toEqual({ safe: true, reasons: [] });
  expect((await metrics()).split('\n')).toContain('pgraft_failover_safe 1');
});

it('PostgreSQL does not see the checks of its port', async () => {
  await pictureIsComplete(primary, deadline);
  const address = await primary.exec('hostname', '-i');
  const logged = (await other.log(formed)).split('\n').filter((line) => line.includes('connection received: host='));
  const checks = (Date.now() - formed.getTime()) / checkInterval;
  const seen = logged.filter((line) => line.includes(`host=${address} `)).length;
  console.info(`${seen} of about ${checks.toFixed(0)} checks were logged`);
  expect(logged.length).toBeGreaterThan(seen);
  // a check becomes a connection if the machine stalls during it
  expect(seen).toBeLessThan(checks / 2);
});
