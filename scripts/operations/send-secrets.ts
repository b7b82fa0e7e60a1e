/** A member whose volume was lost has no secrets any more. With them it copies the data by itself, and a leader adds it anew. */
import type { NodeSpec } from '../../cluster/topology.js';
import { UserError } from '../lib/errors.js';
import type { Report } from '../lib/report.js';
import { configureLines, type Secrets } from '../lib/secrets.js';
import type { Docker } from '../status/docker.js';

export interface SecretsToSend {
  readonly docker: Docker;
  readonly secrets: Secrets;
  /** Every declared server. */
  readonly nodes: readonly Pick<NodeSpec, 'name' | 'raftAddress'>[];
  /** Also sends the token that allows the group to form once. @default false */
  readonly form?: boolean;
}

const deadline = 20_000;

/**
 * Provisions a new or emptied server. In a formed cluster it then clones the data by itself.
 *
 * @throws UserError naming the container and its error
 */
export async function sendSecrets(container: string, { docker, secrets, nodes, form = false }: SecretsToSend) {
  const initialCluster = nodes.map(({ name, raftAddress }) => `${name}=${raftAddress}`).join(',');
  const input = configureLines(secrets, { initialCluster, form });
  const outcome = await docker.exec(container, ['pgraft-node', 'configure'], { input, deadline });
  if (outcome.ok) return;
  throw new UserError(`${container}, pgraft-node configure: ${outcome.problem}; see docker logs ${container}`);
}

/**
 * Sends the settings that need no restart. The server stores them, and reloads if it is running.
 *
 * @throws UserError with PostgreSQL's error; the server keeps its previous settings
 */
export async function sendSettings(
  container: string,
  { docker, reloadable }: { readonly docker: Docker; readonly reloadable: string },
): Promise<void> {
  const input = reloadable === '' ? '' : `${reloadable}\n`;
  const outcome = await docker.exec(container, ['pgraft-node', 'settings'], { input, deadline });
  if (outcome.ok) return;
  throw new UserError(`${container}, settings of PostgreSQL: ${outcome.problem.replace(/^pgraft-node: /, '')}`);
}

/** Like sendSettings, but only reports a failure. The server may be broken, which a later health check explains. */
export async function offerSettings(
  container: string,
  { report, ...tools }: Parameters<typeof sendSettings>[1] & { readonly report: Report },
): Promise<void> {
  try {
    await sendSettings(container, tools);
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    report.note(error.message);
  }
}
