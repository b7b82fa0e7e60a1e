/** Reads a server's state from the HTTP port of its consensus worker, which needs no connection to PostgreSQL. */
import * as z from 'zod';
import { portsInside } from '../../cluster/endpoints.js';
import { lsnOf } from '../lib/lsn.js';
import { UnreachableError } from './docker-errors.js';
import type { Docker } from './docker.js';
import type { MemberView, PostgresView, RaftView } from './view.js';

export interface WorkerAnswer {
  /** PostgreSQL takes sessions as far as it has room: it neither starts nor hangs. */
  readonly isRunning: boolean;
  readonly postgres: Extract<PostgresView, { accepting: true }>;
  readonly raft: Extract<RaftView, { available: true }>;
  readonly members: readonly MemberView[];
}

/** The port need not be published. Prints each body, and a NUL after it. */
const request = String.raw`
  address=$PGRAFT_HEALTH_ADDRESS
  [[ $address ]] || address=127.0.0.1:${portsInside.health}
  IFS=: read -r host port <<<"$address"
  for path in patroni overview metrics; do
    exec 3<>"/dev/tcp/$host/$port" || exit
    printf 'GET /%s HTTP/1.0\r\n\r\n' $path >&3
    while read -r line && [[ $line != $'\r' ]]; do :; done <&3
    IFS= read -r -d '' body <&3
    printf '%s\0' "$body"
  done`;

/** Milliseconds; on a busy machine `docker exec` alone takes seconds. */
const deadline = 30_000;

const serverSchema = z.object({
  state: z.string(),
  xlog: z.union([
    z.object({ location: z.number() }),
    z.object({ received_location: z.number(), replayed_location: z.number() }),
  ]),
  timeline: z.number(),
  pause: z.boolean().default(false),
  database_system_identifier: z.string(),
});

const link = z.object({
  from: z.number(),
  to: z.number(),
  port: z.enum(['raft', 'postgres']),
  number: z.number().exactOptional(),
});

const overviewSchema = z.object({
  server: z.object({ node: z.number(), role: z.string(), writable: z.boolean() }),
  term: z.number(),
  quorum: z.boolean(),
  members: z.array(
    z.object({
      node: z.number(),
      name: z.string(),
      voter: z.boolean(),
      heard: z.boolean(),
      lag: z.number().nullable(),
    }),
  ),
  network: z.object({ broken: z.array(link), unchecked: z.array(link) }).optional(),
});

/** @returns undefined if it does not tell: PostgreSQL is stopped, HTTP is off or moved, or its release has none */
export async function askWorker(
  docker: Docker,
  container: string,
  end?: AbortSignal,
): Promise<WorkerAnswer | undefined> {
  try {
    const { ok, stdout } = await docker.exec(container, ['bash', '-c', request], { deadline, end });
    return ok ? readWorker(stdout.split('\0')) : undefined;
  } catch (error) {
    if (error instanceof UnreachableError || error instanceof SyntaxError || error instanceof z.ZodError)
      return undefined;
    throw error;
  }
}

function readWorker([patroni = '', overview = '', metrics = '']: readonly string[]): WorkerAnswer {
  const { state, xlog, timeline, pause, ...rest } = serverSchema.parse(JSON.parse(patroni));
  const { server, term, quorum, members, network } = overviewSchema.parse(JSON.parse(overview));
  const metric = (name: string) =>
    z.coerce.number().parse(new RegExp(`^pgraft_${name} (\\d+)$`, 'm').exec(metrics)?.[1]);
  const leaderId = metric('raft_leader_id');
  const inRecovery = !('location' in xlog);
  const [written, replayed] = inRecovery
    ? [xlog.received_location, xlog.replayed_location]
    : [xlog.location, xlog.location];
  const streams = members.flatMap(({ node, name, voter, lag }) => {
    if (inRecovery || node === server.node || lag === null) return [];
    const syncState = voter ? 'quorum' : 'async';
    return { name, state: 'streaming', syncState, flushLagBytes: lag, replayLagBytes: lag };
  });
  return {
    isRunning: state === 'running',
    postgres: {
      accepting: true,
      inRecovery,
      timeline,
      writtenLsn: lsnOf(written),
      replayedLsn: lsnOf(replayed),
      systemIdentifier: rest.database_system_identifier,
      synchronousNames: '',
      streams,
    },
    raft: {
      available: true,
      state: leaderId === server.node ? 'leader' : leaderId === 0 ? 'unknown' : 'follower',
      term,
      leaderId,
      role: server.role,
      writable: server.writable,
      synchronousInForce: metric('synchronous_in_force') === 1,
      quorumMet: quorum,
      commitIndex: 0,
      failoverEnabled: !pause,
      network,
    },
    members: members.map(({ node, name, voter, heard }) => ({
      id: node,
      name,
      state: !heard ? 'unreachable' : node === leaderId ? 'leader' : 'follower',
      voter,
    })),
  };
}
