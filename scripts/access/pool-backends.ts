/** Asks a pooler which processes of a server belong to its transaction pools. */
import { UnreachableError } from './docker-errors.js';
import type { Docker, Pooler } from './docker.js';
import { ofPooler, runIn } from './image/client.js';
import type { NodeView } from './view.js';

type Server = Pick<NodeView, 'container' | 'endpoint'>;

/** Milliseconds. */
const deadline = 5_000;

/** The name by which `pooler` knows the server. Undefined if that name is unknown, because its machine does not answer. */
export function serverNameFor({ machine }: Pooler, node: Server): string | undefined {
  return machine === undefined ? node.container : node.endpoint?.host;
}

/** None for a pooler that does not answer. */
export async function backendsOf(
  pooler: Pooler,
  node: Server,
  docker: Docker,
): Promise<{ processes: readonly string[]; address?: string | undefined }> {
  const command = ofPooler('backends', serverNameFor(pooler, node) ?? '');
  try {
    const { ok, stdout, code } = await runIn(docker, pooler.container, command, { deadline });
    // An older pooler lacks the command. It has no session address either, so all sessions from its address are the pool's.
    const address = code === 'unsupported' ? pooler.addresses?.[0] : undefined;
    return { processes: ok ? (stdout.match(/\d+/g) ?? []) : [], address };
  } catch (error) {
    if (pooler.machine === undefined || !(error instanceof UnreachableError)) throw error;
    return { processes: [] };
  }
}
