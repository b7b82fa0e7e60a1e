/** A group of one server, without Terraform. */
import { eventually } from '../../support/eventually.js';
import type { NodeContainer } from '../../support/node-container.js';

export async function awaitWritable(server: NodeContainer): Promise<void> {
  const ask = () => server.sql('select writable from pgraft_get_cluster_status()');
  await eventually(`${server.name} to accept writes`, ask, (answer) => answer === 't', 60_000);
}

export async function formAlone(server: NodeContainer): Promise<void> {
  server.create();
  await server.reaches({ phase: 'waiting' });
  server.configure({ initial_cluster: server.member, formation_token: 'f0'.repeat(16) });
  server.exec(['pgraft-node', 'initialize']);
  await awaitWritable(server);
}
