/** The failovers of the last day and their causes. A cluster is healthy between them, so nothing else shows them. */
import prettyMs from 'pretty-ms';
import * as z from 'zod';
import { commandName } from '../../base/commands.mjs';
import { statusLimit } from '../../cluster/health-limits.js';
import { momentText } from './backup-lines.js';
import type { Docker } from '../access/docker.js';
import type { OnUnknown, Sql } from '../access/sql.js';
import { findNode, leaderOf, type ClusterView } from '../access/view.js';
import { messageOf } from '../lib/errors.js';
import type { Failover } from '../access/view-details.js';
import { runIn } from '../access/image/client.js';
import { snippets } from '../access/image/snippets.js';
import { crashesFile } from '../access/image/paths.js';

const event = z.object({ type: z.string(), node: z.number(), term: z.number(), at: z.number(), detail: z.string() });
type ClusterEvent = z.infer<typeof event>;

/** A run of PostgreSQL that ended by itself, as record_crash of images/server/node/postgres/postmaster.sh writes it. */
interface Crash {
  readonly started: number;
  readonly ended: number;
  readonly cause: string;
}

const eventsQuery = `
  select event_type as type, node_id as node, term::float, extract(epoch from event_timestamp)::float * 1000 as at, detail
    from pgraft_get_events()`;

const day = 86_400_000;
/** Fewer failovers in a day are not worth a remark. */
const repeated = statusLimit('PgraftRepeatedFailovers');
/** Milliseconds. The next server is often promoted before the processes of the former primary have all exited. */
const exitTime = 30_000;

const outOfMemory =
  'the primary ran out of memory, and the kernel killed a process (raise the setting memory, or without it the ' +
  `machine's memory; ${commandName('logs')} has the statement)`;

/**
 * The failovers of the last day that the Raft log still has events of, oldest first.
 *
 * @returns undefined if no server answers
 */
export async function readFailovers(
  { docker, sql }: { readonly docker: Docker; readonly sql: Sql },
  view: ClusterView,
  deadline: number,
  onUnknown?: OnUnknown,
): Promise<Failover[] | undefined> {
  const asked = leaderOf(view) ?? view.nodes.find(({ raft }) => raft.available);
  if (asked?.endpoint === undefined) return undefined;
  const rows = await sql.query(asked.endpoint, eventsQuery, { deadline }).catch((error: unknown) => {
    onUnknown?.(asked.id, messageOf(error));
    return undefined;
  });
  if (rows === undefined) return undefined;
  const events = z.array(event).parse(rows);
  const changes = unplannedChanges(events).filter(({ next }) => Date.parse(view.takenAt) - next.at < day);
  const ids = [...new Set(changes.map(({ former }) => former.node))];
  const crashes = new Map(
    await Promise.all(ids.map(async (id) => [id, await readCrashes(docker, view, { id, deadline })] as const)),
  );
  return changes.map(({ former, next }) => {
    const crash = crashes
      .get(former.node)
      ?.find(({ started, ended }) => started <= former.at && former.at <= ended && ended <= next.at + exitTime);
    const cause = causeInEvents(events, former) ?? crash?.cause;
    return { at: new Date(next.at).toISOString(), from: former.node, to: next.node, cause };
  });
}

/** Pairs of promotions of different servers without a switchover between them. */
function unplannedChanges(events: readonly ClusterEvent[]): { former: ClusterEvent; next: ClusterEvent }[] {
  const changes = [];
  let former: ClusterEvent | undefined;
  let isPlanned = false;
  for (const next of events) {
    // a switchover that is given up names the primary as its candidate
    if (next.type === 'leadership_transfer') isPlanned = next.node !== former?.node;
    if (next.type !== 'promoted') continue;
    if (former !== undefined && former.node !== next.node && !isPlanned) changes.push({ former, next });
    [former, isPlanned] = [next, false];
  }
  return changes;
}

function causeInEvents(events: readonly ClusterEvent[], promoted: ClusterEvent): string | undefined {
  const own = events.filter(({ node, term }) => node === promoted.node && term === promoted.term);
  const gaveUp = own.find(({ type }) => type === 'gave_up');
  if (gaveUp !== undefined) return `the primary could not accept commits (${gaveUp.detail})`;
  if (!own.some(({ type }) => type === 'majority_lost')) return undefined;
  return 'no majority answered the primary (check the network between the servers, and the load of the machine)';
}

/** Through Docker, because a server that keeps crashing often takes no SQL. Older images keep no such file. */
async function readCrashes(
  docker: Docker,
  view: ClusterView,
  { id, deadline }: { readonly id: number; readonly deadline: number },
): Promise<Crash[]> {
  const node = findNode(view, id);
  if (node?.docker.status !== 'running') return [];
  const { stdout } = await runIn(docker, node.container, snippets.file(crashesFile), { deadline });
  return [...stdout.matchAll(/^(\d+) (\d+) (\S+) ?(.*)$/gm)].map(([, started, ended, status, error = '']) => {
    // without the process id, equal causes can be counted
    const why = error === '' ? `status ${status}` : error.replace(/ \(PID \d+\)/, '');
    const cause = status === 'memory' ? outOfMemory : `PostgreSQL ended on the primary (${why})`;
    return { started: Number(started), ended: Number(ended), cause };
  });
}

/** One remark if failovers repeat, with the most frequent cause first. Pure. */
export function failoverRemarks({ failovers = [], takenAt }: ClusterView): string[] {
  const [first, last] = [failovers[0], failovers.at(-1)];
  if (failovers.length < repeated || first === undefined || last === undefined) return [];
  const counts = new Map<string | undefined, number>();
  for (const { cause } of failovers) counts.set(cause, (counts.get(cause) ?? 0) + 1);
  const causes = [...counts]
    .sort((a, b) => b[1] - a[1])
    .map(([cause, count]) =>
      cause === undefined
        ? `${count} without a recorded cause, as after a killed container (see ${commandName('logs')})`
        : `${count} because ${cause}`,
    );
  const age = Math.max(Date.parse(takenAt) - Date.parse(last.at), 0);
  const ago = prettyMs(age, { secondsDecimalDigits: 0, unitCount: 2 });
  const since = momentText(Date.parse(first.at));
  return [`${failovers.length} failovers since ${since}, the last ${ago} ago: ${causes.join('; ')}`];
}
