/** Where a pipeline's cluster runs: on this machine's engine, or on test hosts. */
import type { Endpoint } from '../../../cluster/endpoints.js';
import type { Command } from '../../hosts/rig/namespaces.js';
import type { OwnApp } from '../own-app.js';

export interface Ground {
  /** The options of `docker` for each engine. */
  readonly engines: readonly (readonly string[])[];
  /** Where this process reaches each server that there may be. */
  readonly servers: readonly Endpoint[];
  /** The props that place so many servers, and their poolers. */
  props(servers: number): object;
  /** The command as the runner starts it. */
  enter(command: Command): Command;
  /** Where this process reaches a port of the runner's loopback. */
  reach(port: number): Promise<Endpoint>;
}

const host = '127.0.0.1';

export async function localGround(app: OwnApp): Promise<Ground> {
  const ports = await app.clusterPorts();
  const pool = await app.takePorts();
  return {
    engines: [[]],
    servers: [0, 1, 2, 3, 4].map((index) => ({ host, port: ports.postgresPort + index })),
    // the pool for reads has the port after that of the pool for writes
    props: (nodes) => ({ nodes, ...ports, pooler: { port: pool, sessionPort: pool + 2 } }),
    enter: (command) => command,
    reach: (port) => Promise.resolve({ host, port }),
  };
}
