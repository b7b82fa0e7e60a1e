/** `docker pause`, on a machine with much to do. */
import { messageOf } from '../../scripts/lib/errors.js';
import { docker } from './shell.js';

const attempts = 20;

/** runc gives up on a container whose processes are begun faster than it can freeze them. @throws Error when it does so each time */
export async function pauseContainer(container: string, engine: readonly string[] = []): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      await docker(...engine, 'pause', container);
      return;
    } catch (error) {
      if (attempt === attempts || !messageOf(error).includes('unable to freeze')) throw error;
    }
  }
}
