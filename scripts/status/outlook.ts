/** For wait loops: whether a server is making progress or is blocked until an operator acts. Pure. */
import { notYet, type Hindrance, type ProbeResult, type Outlook } from '../lib/wait.js';
import { hopelessSentence, problemOf, votersOf } from './health.js';
import { dockerFor } from './machine-advice.js';
import { followFactsOf, onlyLags } from './standby.js';
import type { ClusterView, NodeView } from '../access/view.js';

const seconds = 1_000;

/**
 * Builds a "not yet" probe result that includes the servers' progress and blockers.
 *
 * @param ids the servers to consider; all by default
 */
export function notYetIn(view: ClusterView, seen: string, ids?: readonly number[]): ProbeResult<never> {
  return notYet(seen, outlookOf(view, ids));
}

function outlookOf(view: ClusterView, ids?: readonly number[]): Outlook {
  const nodes = view.nodes.filter(({ id }) => ids?.includes(id) ?? true);
  const moving = nodes.flatMap((node) => progressOf(view, node)).join(' ');
  const hindrances = [
    ...(ids === undefined ? groupHindrances(view) : []),
    ...nodes.flatMap((node) => hindranceOf(view, node) ?? []),
  ];
  return { hindrances, ...(moving === '' ? {} : { moving }) };
}

function groupHindrances(view: ClusterView): Hindrance[] {
  const cause = view.members.length === 0 ? undefined : hopelessSentence(view, votersOf(view));
  return cause === undefined ? [] : [{ key: 'group', cause, patience: 10 * seconds }];
}

/** The server's problem if it needs an operator; undefined if there is none or it may resolve itself. */
export function hindranceOf(view: ClusterView, node: NodeView): Hindrance | undefined {
  const kind = kindOf(node, dockerFor(view, node.id));
  if (kind === undefined) return undefined;
  const { container, id } = node;
  const remedy = kind.remedy === undefined ? '' : `; ${kind.remedy}`;
  const cause = `${problemOf(view, id) ?? `${container}: ${kind.name}`}${remedy}`;
  return { key: `${container} ${kind.name}`, cause, patience: kind.patience };
}

interface Kind {
  readonly name: string;
  readonly patience: number;
  /** Set when the problem's own message gives no remedy. */
  readonly remedy?: string;
}

function kindOf({ container, docker, postgres, entryPoint }: NodeView, program: string): Kind | undefined {
  // Docker restarts a crashed container automatically.
  if (docker.status !== 'running') {
    return docker.status === 'restarting' ? undefined : { name: `is ${docker.status}`, patience: 20 * seconds };
  }
  if (!docker.onNetwork) return { name: 'is cut off', patience: 20 * seconds };
  if (postgres.accepting) return undefined;
  if (postgres.problem.includes('password authentication failed')) {
    const remedy =
      `${program} exec ${container} pgraft-node secret superuser prints the password that the cluster was made with, ` +
      `docker exec -it <the primary> psql -c '\\password postgres' sets it again`;
    return { name: 'refuses the password', patience: 10 * seconds, remedy };
  }
  if (entryPoint?.asked !== true) return undefined;
  const { state } = entryPoint;
  if (state.phase === 'refused') return { name: 'refuses to start', patience: 3 * seconds };
  if (state.reason === 'crashing') return { name: 'ends at each start', patience: 20 * seconds };
  if (state.obstacle !== undefined) return { name: state.obstacle, patience: 20 * seconds };
  return undefined;
}

/** Values that change while the server copies data, catches up as an incomplete standby or replays its WAL. */
function progressOf(view: ClusterView, node: NodeView): string[] {
  const { name, postgres, entryPoint } = node;
  const facts = followFactsOf(node);
  const streams = view.nodes.flatMap((one) => (one.postgres.accepting ? one.postgres.streams : []));
  const copies = view.nodes.flatMap((one) => (one.postgres.accepting ? (one.postgres.copies ?? []) : []));
  const copied = copies.filter((copy) => copy.name === name).map(({ bytes }) => `${name} ${bytes}`);
  const completed = postgres.accepting && streams.some((stream) => stream.name === name && stream.incomplete === true);
  const recovers = entryPoint?.asked === true && entryPoint.state.reason === 'replaying';
  const written = entryPoint?.asked === true ? entryPoint.state.copied : undefined;
  return [
    ...copied,
    ...(written === undefined ? [] : [`${name} ${written}`]),
    ...(completed ? [`${name} ${postgres.replayedLsn}`] : []),
    ...(recovers ? [`${name} ${entryPoint.state.message}`] : []),
    ...(facts !== undefined && onlyLags(facts) ? [`${name} ${facts.replayed ?? ''}`] : []),
  ];
}
