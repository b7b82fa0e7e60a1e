/** Runs and parses `pgraft-node state`, which works without PostgreSQL. */
import * as z from 'zod';
import { serverMessage } from '../../base/commands.mjs';
import type { Docker } from './docker.js';
import { readFollowFacts, type FollowFacts } from './follow-facts.js';
import { ofNode, runIn } from './image/client.js';
import { reasonFor } from '../migrations/wordings.js';
import { answersIn, type Observation } from './observation.js';

const schema = z.object({
  data: z.enum(['none', 'present']),
  raft: z.enum(['none', 'present']),
  /** Whether data and Raft state belong together (R4). */
  incarnation: z.enum(['none', 'match', 'mismatch']),
  configured: z.enum(['yes', 'no']),
  /** token: may form the group once; consumed: it has. */
  formation: z.enum(['none', 'token', 'consumed']),
  /** It lost its data or its Raft state, and was not added again yet. */
  lost: z.enum(['yes', 'no']).default('no'),
  /** A recovery has replaced its group. It counts as lost, and nothing adds it before `pgraft-node forget` (R38). */
  superseded: z.literal('yes').optional(),
  phase: z.enum(['waiting', 'initializing', 'cloning', 'rejoining', 'starting', 'running', 'stopping', 'refused']),
  /** Why the node is in this phase. Only reasons that affect waiting are listed; others are empty. */
  reason: z.enum(['', 'crashing', 'searching', 'copying', 'replaying', 'no-primary']).optional().catch(''),
  /** Its part among sites. @default - its cluster accepts writes */
  site: z.enum(['following', 'promoting', 'demoted']).optional(),
  /** The cluster whose fence has demoted it (R50). */
  fenced_by: z.string().optional(),
  system_identifier: z.string(),
  /** What it waits for, or why it refused. */
  message: z.string().transform(serverMessage),
  /** The bytes that a running clone or rewind has copied; the message then has its rate too. Older images do not report it. */
  copied: z.coerce.number().optional().catch(undefined),
  /** A persistent reason why the node finds no primary. Older images do not report it. */
  obstacle: z.enum(['password', 'permission', 'refusal', 'connections']).optional().catch(undefined),
});

type AnsweredState = z.infer<typeof schema>;

export type NodeState = AnsweredState & {
  readonly reason: NonNullable<AnsweredState['reason']>;
  /** @default - it belongs to no standby cluster */
  readonly follow?: FollowFacts;
};

/** A node's answer, or why there is none. */
export type NodeAnswer =
  { readonly asked: true; readonly state: NodeState } | { readonly asked: false; readonly problem: string };

/**
 * Asks a node for its state. `deadline` is in milliseconds.
 *
 * @throws UserError only when Docker itself does not answer
 */
export async function askState(docker: Docker, container: string, deadline = 30_000): Promise<NodeAnswer> {
  const { ok, stdout, problem } = await runIn(docker, container, ofNode('state'), { deadline });
  return ok ? readState(stdout) : { asked: false, problem };
}

/** askState() of an observation. Pure. */
export function stateIn(seen: Observation<'state'>, container: string): NodeAnswer {
  const [answer] = answersIn(seen, 'state', [container]);
  return answer?.ok === true ? readState(answer.stdout) : { asked: false, problem: answer?.problem ?? '' };
}

/** Parses `key=value` lines, ignoring unknown keys. */
export function readState(text: string): NodeAnswer {
  const pairs = text
    .split('\n')
    .filter((line) => line.includes('='))
    .map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)] as const);
  const result = schema.safeParse({ system_identifier: '', message: '', ...Object.fromEntries(pairs) });
  if (result.success) {
    const { data } = result;
    const follow = readFollowFacts(text);
    return { asked: true, state: { ...data, reason: data.reason ?? reasonFor(data), ...(follow && { follow }) } };
  }
  const fields = [...new Set(result.error.issues.map((issue) => issue.path.join('.')))].join(', ');
  return { asked: false, problem: `pgraft-node state answered without a valid ${fields}` };
}
