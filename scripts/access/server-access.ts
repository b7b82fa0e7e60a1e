/** Reads the access rules that the servers have stored (images/server/node/postgres/access.sh). */
import * as z from 'zod';
import { accessPolicySchema, noRules, type AccessPolicy } from '../../cluster/access.js';
import { commandName } from '../../base/commands.mjs';
import { UserError } from '../lib/errors.js';
import { runningServers, type Docker } from './docker.js';
import { answersIn, askParts, type ContainerAnswer, type Observation } from './observation.js';

const storedSchema = z.object({ revision: z.int(), policy: accessPolicySchema });

export type StoredAccess = Readonly<z.infer<typeof storedSchema>>;

export interface HeldAccess {
  readonly container: string;
  /** As it was sent; empty if the server has never had rules. */
  readonly text: string;
  readonly stored: StoredAccess | undefined;
  /** It admits only the cluster's own roles, until it is sent the rules. */
  readonly isClosed: boolean;
}

export interface AccessAnswers {
  readonly held: readonly HeldAccess[];
  /** For each server that gave no answer, its name and the cause. */
  readonly silent: readonly string[];
  /** Servers differ after an interrupted change. Undefined if none has any. */
  readonly newest: StoredAccess | undefined;
}

/** Milliseconds. `rest`: for the other servers, once one has answered and that is enough. */
const deadlines = { answer: 60_000, rest: 2_000 };

/** accessIn() for a caller without an observation. */
export async function askAccess(
  servers: readonly string[],
  docker: Docker,
  isOneEnough = false,
): Promise<AccessAnswers> {
  const rest = new AbortController();
  const answers = await Promise.all(
    servers.map(async (container) => {
      const { access } = await askParts(docker, container, ['access'], {
        deadline: deadlines.answer,
        end: rest.signal,
      });
      const answer = heldIn({ container, ...access });
      if (isOneEnough && typeof answer === 'object')
        setTimeout(() => {
          rest.abort();
        }, deadlines.rest).unref();
      return answer;
    }),
  );
  return accessOf(answers);
}

/** Pure. @param servers @default - all that run */
export function accessIn(seen: Observation<'access'>, servers?: readonly string[]): AccessAnswers {
  return accessOf(answersIn(seen, 'access', servers).map(heldIn));
}

function accessOf(answers: readonly (HeldAccess | string)[]): AccessAnswers {
  const held = answers.filter((answer) => typeof answer === 'object');
  const [newest] = held.flatMap(({ stored }) => stored ?? []).sort((one, other) => other.revision - one.revision);
  return { held, silent: answers.filter((answer) => typeof answer === 'string'), newest };
}

/** The policy in force. @throws UserError when no server tells */
export async function readAccess(prefix: string, docker: Docker): Promise<AccessPolicy> {
  const { held, silent, newest } = await askAccess(await runningServers(prefix, docker), docker, true);
  if (held.length > 0) return newest?.policy ?? noRules;
  const cause = silent.join('; ') || 'none runs';
  throw new UserError(
    `the access rules could not be read from any server (${cause}); ${commandName('status')} tells why`,
  );
}

function heldIn(answer: ContainerAnswer): HeldAccess | string {
  if (!answer.known || (!answer.ok && answer.code !== 'unsupported')) return `${answer.container}: ${answer.problem}`;
  const { container, stdout } = answer;
  const text = stdout.replace(/^closed\n/, '');
  return { container, text, stored: storedAccessIn(text), isClosed: text !== stdout };
}

/** @param text the rules as they were sent to a server */
export function storedAccessIn(text: string): StoredAccess | undefined {
  const json = /^policy=(.+)$/m.exec(text)?.[1];
  return json === undefined ? undefined : storedSchema.parse(JSON.parse(json));
}
