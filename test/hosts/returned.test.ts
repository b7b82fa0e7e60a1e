/** R38: two of three machines are given up while they run, and the third is recovered. The tests follow each other. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { application, FaultCluster, type FaultServer } from '../faults/fault-cluster.js';
import { saveLogsOfFailed } from '../faults/saved-logs.js';
import { openScripts } from '../faults/scripts-on.js';
import { whole } from '../faults/verify.js';
import { eventually } from '../support/eventually.js';
import { run } from '../support/shell.js';
import { projectDirectory } from '../../scripts/lib/paths.js';
import { issueCertificates } from './certificates.js';
import { commandDeadline } from './operator.js';
import { openRig, type Rig } from './rig.js';

vi.setConfig({ testTimeout: commandDeadline, hookTimeout: commandDeadline });

const deadline = 60_000;

let rig: Rig;
let cluster: FaultCluster;
let survivor: FaultServer;

beforeAll(async () => {
  rig = await openRig(3);
  cluster = await FaultCluster.formOn(rig, { tls: (await issueCertificates(rig)).lines });
  await whole(cluster, deadline);
  [survivor] = cluster.others(await cluster.primary()) as [FaultServer];
});
saveLogsOfFailed('returned', () => cluster);
afterAll(async () => {
  await rig.close();
  openScripts(cluster).close();
});

/** With the other two machines marked lost. */
async function npm(...args: string[]) {
  const hosts = cluster.servers.map(({ id, host }) => [
    id,
    { ssh: host?.ssh, ...(id !== survivor.id && { state: 'lost' }) },
  ]);
  const variables = [
    'NO_COLOR=1',
    `PGRAFT_PREFIX=${cluster.network.replace(/-network$/, '')}`,
    `PGRAFT_HOSTS=${JSON.stringify(Object.fromEntries(hosts))}`,
  ];
  const [program, ...rest] = rig.asOperator(['env', ...variables, 'node', 'pgraft_cluster.mjs', ...args]);
  return run(program, rest, { cwd: projectDirectory });
}

/** Adds or deletes the rules that drop Raft's packets on the survivor's machine. */
async function firewall(action: '-A' | '-D'): Promise<void> {
  const port = String(survivor.node.raftPort);
  for (const end of ['--dport', '--sport'])
    await rig.host(survivor.id).run(['iptables', action, 'INPUT', '-p', 'tcp', end, port, '-j', 'DROP']);
}

it('names an old primary that reaches no recovered server, and is unhealthy', async () => {
  const { id } = await cluster.primary();
  await firewall('-A');
  const hasQuorum = 'SELECT 1 FROM pgraft_get_cluster_status() WHERE quorum_met OR leader_id <> 0';
  await eventually(
    'the survivor to miss its leader',
    async () => survivor.query(hasQuorum),
    (rows) => rows.length === 0,
    deadline,
  );
  const recovery = await npm('recover', survivor.name);
  expect(recovery.output).toContain('off the network until the data there is wiped');
  expect(recovery.status, recovery.output).toBe(0);

  const { status, output } = await npm('status');
  expect(output).toContain(`is marked lost, but its server at ${rig.host(id).address} accepts writes`);
  expect(status).toBe(1);
});

it('stops both old servers once they reach it, and still names them', async () => {
  await firewall('-D');
  for (const server of cluster.others(survivor)) {
    const state = async () => server.query('SELECT 1', [], application).then(() => 'admitted', String);
    await eventually(`${server.name} to stop`, state, (seen) => seen.includes('no longer a member'), deadline);
    await server.node.reaches({ phase: 'running', superseded: 'yes' }, deadline);
  }
  const isNamed = ({ output }: { output: string }) => output.match(/still answers/g)?.length === 2;
  const { status, output } = await eventually('their names', async () => npm('status'), isNamed, deadline);
  expect(status, output).toBe(0);
});
