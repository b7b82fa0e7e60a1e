/** Has standbys write their pages and remove old WAL before a promotion, which their shutdown would do in its pause. */
import type { Docker } from '../../access/docker.js';
import { asSuperuser } from '../../access/sql.js';

/** Milliseconds. */
const deadline = 600_000;

/** It only shortens the pause, so a failure does not matter. */
export async function makeRestartpoints(
  standbys: readonly { readonly container: string }[],
  docker: Docker,
): Promise<void> {
  const command = [...asSuperuser, '--command', 'checkpoint'];
  await Promise.all(standbys.map(async ({ container }) => docker.exec(container, command, { deadline })));
}
