/** A server's picture of the network. */
import type { NetworkView } from '../../scripts/access/view.js';
import { eventually } from '../support/eventually.js';
import type { FaultServer } from './fault-cluster.js';

export async function pictureOf(server: FaultServer): Promise<NetworkView> {
  const [row] = await server.query<{ network: NetworkView }>(
    "SELECT current_setting('pgraft.network')::json AS network",
  );
  if (row === undefined) throw new Error(`${server.name} returned no row`);
  return row.network;
}

/** Waits until the server knows that every link works. */
export async function pictureIsComplete(server: FaultServer, deadline: number): Promise<void> {
  const isComplete = ({ broken, unchecked }: NetworkView) => broken.length + unchecked.length === 0;
  await eventually(`${server.name} to know all links`, async () => pictureOf(server), isComplete, deadline);
}
