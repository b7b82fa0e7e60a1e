/** Holds a clone at its beginning or at its end, so that a fault can be aimed there. */
import { eventually } from '../../support/eventually.js';
import type { FaultServer } from '../fault-cluster.js';

/** Copies and bulk writes load a small machine, and no failover but the test's own may come between. */
export const patient = "shared_buffers = '32MB'\npgraft.election_timeout = '4s'";

interface HeldCopies {
  /** Waits until the server's pg_basebackup runs. */
  begun(server: FaultServer): Promise<void>;
  /** Lets the copy finish without the entry point noticing. @returns a function that lets the entry point go on */
  finish(server: FaultServer): Promise<() => Promise<void>>;
}

/** A base backup begins with a checkpoint, so it waits while the checkpointer is stopped. */
export async function holdCopies(primary: FaultServer): Promise<HeldCopies> {
  const checkpointer = await primary.exec('pgrep', '--full', '^postgres: .*checkpointer');
  await primary.exec('kill', '-STOP', checkpointer);
  const copiers = async (server: FaultServer) =>
    server.exec('sh', '-c', 'ps -o stat=,ppid= -C pg_basebackup | grep -v ^Z || true');
  const begun = async (server: FaultServer) => {
    await eventually(`the copy on ${server.name} to begin`, async () => copiers(server), Boolean, 60_000);
  };
  return {
    begun,
    finish: async (server) => {
      await begun(server);
      const step = (await copiers(server)).split(/\s+/)[1] ?? '';
      await server.exec('kill', '-STOP', step);
      await primary.exec('kill', '-CONT', checkpointer);
      await eventually(
        `the copy on ${server.name} to end`,
        async () => copiers(server),
        (left) => left === '',
        60_000,
      );
      return async () => {
        await server.exec('kill', '-CONT', step);
      };
    },
  };
}
