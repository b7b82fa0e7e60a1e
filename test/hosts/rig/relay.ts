/** Runs in the operator's namespace. It is sent sockets that listen on the test's loopback, and carries their connections to a host. */
import { connect, type Server } from 'node:net';
import type { Endpoint } from '../../../cluster/endpoints.js';

process.on('message', (target: Endpoint, listener) => {
  (listener as Server).on('connection', (client) => {
    const server = connect({ ...target, noDelay: true });
    client.setNoDelay().pipe(server).pipe(client);
    client.on('error', () => undefined).on('close', () => server.destroy());
    server.on('error', () => client.destroy());
  });
  process.send?.('listening');
});
process.on('disconnect', () => process.exit());
