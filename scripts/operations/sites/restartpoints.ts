/** Has standbys write their pages and remove old WAL before a promotion, which their shutdown would do in its pause. */
import type { Docker } from '../../access/docker.js';
import { runIn } from '../../access/image/client.js';
import { postgresCommands } from '../../access/ask-server.js';

/** Milliseconds. */
const deadline = 600_000;

/** It only shortens the pause, so a failure does not matter. */
export async function makeRestartpoints(
  standbys: readonly { readonly container: string }[],
  docker: Docker,
): Promise<void> {
  const { checkpoint } = postgresCommands;
  await Promise.all(standbys.map(async ({ container }) => runIn(docker, container, checkpoint, { deadline })));
}
