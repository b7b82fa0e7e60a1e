import { eventually } from '../support/eventually.js';
import type { FaultServer } from './fault-cluster.js';

/** Waits until the server's log has this text after `since`. */
export async function says(server: FaultServer, text: string, since: Date, deadline = 30_000): Promise<void> {
  const hasSaid = async () => (await server.log(since)).includes(text);
  await eventually(`${server.name} to say "${text}"`, hasSaid, Boolean, deadline);
}
