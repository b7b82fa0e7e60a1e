/** Servers that the cases of a file, or of a describe(), share. A case that fails leaves them whole for the next. */
import { afterAll, beforeAll, beforeEach } from 'vitest';

export interface Servers {
  /** The end of each server's log. */
  logs(): string | Promise<string>;
  remove(): void;
}

/** Both are undone in reverse order, also when forming fails halfway. */
export interface Forming {
  readonly own: <T extends Servers>(servers: T) => T;
  readonly atEnd: (cleanUp: () => unknown) => void;
}

/**
 * Forms the servers before the first case, and removes them after the last. After a failed case it prints their logs,
 * removes them and forms new ones: what that case has left undone is unknown.
 *
 * @param form makes everything that the cases count on
 * @param heal takes the place of forming new servers, where cases build on each other
 */
export function shareServers(form: (forming: Forming) => Promise<void>, heal?: () => Promise<void>): void {
  const owned: Servers[] = [];
  const cleanUps: (() => unknown)[] = [];
  const forming: Forming = {
    own(servers) {
      owned.push(servers);
      cleanUps.push(() => {
        servers.remove();
      });
      return servers;
    },
    atEnd: (cleanUp) => void cleanUps.push(cleanUp),
  };

  async function remove(): Promise<void> {
    const errors: unknown[] = [];
    owned.length = 0;
    for (const cleanUp of cleanUps.splice(0).reverse()) {
      try {
        await cleanUp();
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw new AggregateError(errors, 'the servers were not removed');
  }

  beforeAll(async () => form(forming));
  beforeEach(({ onTestFailed }) => {
    // Vitest runs these from the last to the first, and goes on after one that throws.
    if (heal === undefined) {
      onTestFailed(async () => form(forming));
      onTestFailed(remove);
    } else {
      onTestFailed(heal);
    }
    onTestFailed(async () => {
      for (const servers of owned) console.error(await servers.logs());
    });
  });
  afterAll(remove);
}
