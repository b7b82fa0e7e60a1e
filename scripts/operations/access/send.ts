/** Sends access rules to a cluster's containers. Each has them in force when its command returns. */
import { commandName } from '../../../base/commands.mjs';
import { poolersRefuse, type AccessPolicy } from '../../../cluster/access.js';
import type { Ranges } from '../../../cluster/address-ranges.js';
import { inertJson } from '../../../cluster/catalog.js';
import type { Docker } from '../../access/docker.js';
import type { StoredAccess } from '../../access/server-access.js';
import { ofNode, ofPooler, runIn, type ImageAnswer } from '../../access/image/client.js';
import { UserError } from '../../lib/errors.js';
import { runNodeCommand } from '../shared/node-commands.js';
import { serverRules, type PoolerOrigin } from './server-rules.js';

/** Milliseconds. */
const deadline = 60_000;

/** The input of `pgraft-node access set`. */
export function serverText(stored: StoredAccess, poolers: PoolerOrigin | undefined): string {
  const { clientAuthority } = stored.policy;
  return textOf([
    `policy=${inertJson(stored)}`,
    ...serverRules(stored.policy, poolers).map((line) => `hba=${line}`),
    ...(clientAuthority === undefined ? [] : [`client_authority=${Buffer.from(clientAuthority).toString('base64')}`]),
  ]);
}

/** The input of `pgraft-pooler access`. PgBouncer's file cannot hold every name; the servers refuse those roles too. */
export function poolerText(policy: AccessPolicy, admitted: Ranges): string {
  const refused = policy.roles.filter(({ name }) => poolersRefuse(policy, name, 'pool') && !/\p{Cc}/u.test(name));
  return textOf([
    ...admitted.map((range) => `from=${range}`),
    ...refused.map(({ name }) => `refuse="${name.replaceAll('"', '""')}"`),
  ]);
}

/** The last line tells a whole input from one that ended because the connection did. */
function textOf(lines: readonly string[]): string {
  return [...lines, 'end', ''].join('\n');
}

/** @returns for each server that did not take them, its name and the cause */
export async function sendToServers(servers: readonly string[], input: string, docker: Docker): Promise<string[]> {
  const send = async (server: string) =>
    problemsOf(server, await runIn(docker, server, ofNode('access', 'set'), { input, deadline }));
  return (await Promise.all(servers.map(send))).flat();
}

/**
 * @param mayBeReplaced Terraform may be replacing them now, and a new one is sent the rules before it serves anybody
 * @returns for each pooler that did not take them, its name and the cause
 */
export async function sendToPoolers(
  poolers: readonly string[],
  input: string,
  { docker, mayBeReplaced }: { readonly docker: Docker; readonly mayBeReplaced: boolean },
): Promise<string[]> {
  const send = async (pooler: string) => {
    const outcome = await runIn(docker, pooler, ofPooler('access'), { input, deadline });
    const isReplaced = outcome.failure !== undefined || outcome.code === 'unsupported';
    return mayBeReplaced && isReplaced ? [] : problemsOf(pooler, outcome);
  };
  return (await Promise.all(poolers.map(send))).flat();
}

function problemsOf(container: string, { ok, cause }: ImageAnswer): string[] {
  return ok ? [] : [`${container}: ${cause}`];
}

/** @throws UserError if there is one */
export function expectNone(problems: readonly string[]): void {
  if (problems.length === 0) return;
  throw new UserError(
    `the access rules are not in force everywhere (${problems.join('; ')}); fix that, or start what is stopped (${commandName('start')}), then run this again`,
  );
}

/** For servers without data: restored data has roles, and may be older than the rules. */
export async function closeServers(servers: readonly { container: string }[], docker: Docker): Promise<void> {
  await Promise.all(servers.map(async ({ container }) => runNodeCommand(container, ['access', 'close'], { docker })));
}
