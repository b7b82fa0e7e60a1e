/** Fakes of the clock, Docker, SQL and the report. */
import type { Clock } from '../../../scripts/lib/clock.js';
import type { Report } from '../../../scripts/lib/report.js';
import type { Ended, Outcome } from '../../../scripts/lib/shell.js';
import { openDocker, type ClusterObjects, type Container, type Docker } from '../../../scripts/access/docker.js';
import type { NodeState } from '../../../scripts/access/node-state.js';
import type { ClusterView, NodeView } from '../../../scripts/access/view.js';
import type { DockerOutcome } from '../../../scripts/access/docker-errors.js';
import { Engine } from '../../../scripts/access/engine.js';
import { openEngines } from '../../../scripts/access/engines.js';

/** A clock that advances only during sleep(). */
export function fakeClock(): Clock & { readonly slept: number[] } {
  let now = 1_000;
  const slept: number[] = [];
  return {
    slept,
    now: () => now,
    sleep: (ms) => {
      slept.push(ms);
      now += ms;
      return Promise.resolve();
    },
  };
}

export function silentReport(): Report & { readonly titles: string[] } {
  const titles: string[] = [];
  return {
    titles,
    note: () => undefined,
    step: async (title, work) => {
      titles.push(title);
      return work(() => undefined);
    },
  };
}

export const ok = (stdout = ''): Outcome => ({ ok: true, stdout, problem: '' });
export const failed = (problem: string): Outcome => ({ ok: false, stdout: '', problem });
/** As when the engine cannot start the command in a container that runs. */
export const unanswered: DockerOutcome = { ...failed('OCI runtime exec failed'), failure: 'unanswered' };

/** The state of an empty, unconfigured node. */
export function state(changes: Partial<NodeState> = {}): NodeState {
  return {
    data: 'none',
    raft: 'none',
    incarnation: 'none',
    configured: 'no',
    formation: 'none',
    lost: 'no',
    phase: 'waiting',
    system_identifier: '',
    message: '',
    reason: '',
    ...changes,
  };
}

export function stateLines(of: Partial<Record<Exclude<keyof NodeState, 'follow'>, string | number>>): string {
  return Object.entries(of)
    .map(([key, value]) => `${key}=${value}\n`)
    .join('');
}

export function container(node: number, changes: Partial<Container> = {}): Container {
  const name = node === 1 ? 'primary' : `replica${node - 1}`;
  return {
    id: `id-${node}`,
    container: `pgraft-${name}`,
    node,
    name,
    status: 'running',
    health: 'healthy',
    since: '2026-01-02T03:04:05Z',
    postgres: { host: '127.0.0.1', port: 5431 + node },
    networks: ['pgraft-network'],
    ...changes,
  };
}

/** An engine whose docker prints what `answer` returns for its arguments, or ends like that. It starts no process. */
export function fakeEngine(answer: (args: readonly string[]) => string | Partial<Ended>, name = 'Docker'): Engine {
  const refuse = () => {
    throw new Error('the fake engine only runs commands');
  };
  const run = (args: readonly string[]) => {
    const given = answer(args);
    const ended = typeof given === 'string' ? { stdout: given } : given;
    return Promise.resolve({ exitCode: 0, signal: null, stdout: '', stderr: '', duration: 1, ...ended });
  };
  return new Engine(name, { run, spawn: refuse, connect: refuse });
}

/** What `docker ps` prints for imagesOn(). @param kinds the kind of the container that runs each image */
export function runningImages(kinds: Readonly<Record<string, string>>, packages = ''): string {
  const rows = Object.entries(kinds).map(([image, kind]) => {
    const labels = ['server', 'pooler', 'exporter'].map((one) => (one === kind ? 'yes' : ''));
    return `${['name', 'id', ...labels, packages, 'running', image].join('\t')}\n`;
  });
  return rows.join('');
}

/** The real Docker of the scripts on a fake engine. */
export function dockerAnswering(answer: Parameters<typeof fakeEngine>[0]): Docker {
  return openDocker(openEngines(fakeEngine(answer)));
}

/** For a test whose commands all go through `objects` and `exec`. */
export const idleEngines = openEngines(
  fakeEngine((args) => {
    throw new Error(`the test does not expect docker ${args.join(' ')}`);
  }),
);

/** A fake Docker with the given containers; `answer` implements `exec`. */
export function fakeDocker(
  containers: readonly Container[],
  answer: (container: string, command: readonly string[], input: string) => DockerOutcome,
  rest: Partial<ClusterObjects> = {},
): Docker {
  const objects = { containers, volumes: [], networks: ['pgraft-network'], ...rest };
  return {
    ...idleEngines,
    objects: () => Promise.resolve(objects),
    exec: (name, command, { input = '' }) => Promise.resolve(answer(name, command, input)),
    start: () => Promise.resolve(),
    stop: () => Promise.resolve(),
  };
}

/** A healthy view of `count` servers, node 1 leading in term 1. */
export function healthyView(count: number): ClusterView {
  const nodes = Array.from({ length: count }, (_, index) => viewOf(index + 1, count));
  const members = nodes.map(({ id, name }) => ({
    id,
    name,
    state: id === 1 ? 'leader' : 'follower',
    voter: true,
  }));
  return { prefix: 'pgraft', provider: 'registry', takenAt: '2026-01-02T03:04:06.000Z', nodes, members };
}

/** `view` with node `id` changed. */
export function withNode(view: ClusterView, id: number, changes: Partial<NodeView>): ClusterView {
  return { ...view, nodes: view.nodes.map((node) => (node.id === id ? { ...node, ...changes } : node)) };
}

function synchronousNames(count: number): string {
  const names = Array.from({ length: count - 1 }, (_, index) => `"replica${index + 1}_0a1b2c3d"`);
  return count === 1 ? '' : `ANY ${Math.floor(count / 2)} (${names.join(', ')})`;
}

function viewOf(id: number, count: number): NodeView {
  const { name, container: full, status, health, since, postgres: endpoint } = container(id);
  const streams = Array.from({ length: count - 1 }, (_, index) => ({
    name: `replica${index + 1}`,
    state: 'streaming',
    syncState: 'quorum',
    flushLagBytes: 0,
    replayLagBytes: index * 2048,
  }));
  return {
    id,
    name,
    container: full,
    docker: { status, health, since, onNetwork: true },
    entryPoint: undefined,
    endpoint,
    postgres: {
      accepting: true,
      inRecovery: id !== 1,
      timeline: 2,
      writtenLsn: '0/3000148',
      replayedLsn: '0/3000148',
      systemIdentifier: '7300000000000000001',
      synchronousNames: id === 1 ? synchronousNames(count) : '',
      streams: id === 1 ? streams : [],
    },
    raft: {
      available: true,
      state: id === 1 ? 'leader' : 'follower',
      term: 1,
      leaderId: 1,
      role: id === 1 ? 'primary' : 'standby',
      writable: id === 1,
      synchronousInForce: id === 1,
      quorumMet: true,
      commitIndex: 9,
      failoverEnabled: true,
      promotion: { term: 1, nodeId: 1, timeline: 2 },
      network: { broken: [], unchecked: [] },
    },
  };
}
