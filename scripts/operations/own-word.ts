/** Whether a server accepts writes by its own word: asked inside its container, whatever this machine reaches by ports and passwords. */
import type { Docker } from '../status/docker.js';
import { sessionOptions } from '../status/sql.js';

/** Milliseconds; docker takes its time to begin a process in a container. */
const deadline = 10_000;
const question = 'select writable from pgraft_get_cluster_status()';

/**
 * The containers that report that they accept writes. The query runs inside each container, so it does not depend on
 * published ports or passwords.
 *
 * @throws UserError when Docker does not answer
 */
export async function whoAcceptsWrites(docker: Docker, containers: readonly string[]): Promise<string[]> {
  const psql = ['psql', '--no-psqlrc', '--no-align', '--tuples-only', '--dbname=postgres', `--command=${question}`];
  const asked = containers.map(async (container) => {
    const answer = await docker.exec(container, ['env', `PGOPTIONS=${sessionOptions}`, ...psql], { deadline });
    return answer.ok && answer.stdout.trim() === 't' ? [container] : [];
  });
  return (await Promise.all(asked)).flat();
}
