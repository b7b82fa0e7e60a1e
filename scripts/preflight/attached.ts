/** Finds foreign containers that use a cluster's network or volumes. Docker removes neither while it is in use. */
import { clusterLabel, networkName } from '../../cluster/topology.js';
import { UserError } from '../lib/errors.js';
import { dockerOn, type Engine } from '../access/engine.js';
import { upStates, type Filters } from '../access/engine-lists.js';
import type { Engines } from '../access/engines.js';

export interface Attached {
  readonly container: string;
  /** The cluster resource that it uses. */
  readonly kind: 'network' | 'volume';
  readonly name: string;
}

/** Call before a destroy. @throws UserError naming each foreign container and the command that detaches it */
export async function refuseWhileAttached(prefix: string, { engines }: Engines): Promise<void> {
  const obstacles = await Promise.all(
    engines.map(async (engine) =>
      (await attachedOn(engine, prefix)).map((one) => describeAttached(one, dockerOn(engine))),
    ),
  );
  if (obstacles.flat().length > 0) throw new UserError(`nothing was removed: ${obstacles.flat().join('\n       ')}`);
}

async function attachedOn(engine: Engine, prefix: string): Promise<Attached[]> {
  const usersOf = async (kind: Attached['kind'], name: string, filters: Filters): Promise<Attached[]> => {
    const users = await engine.containers(filters, { cluster: clusterLabel });
    return users
      .filter(({ labels }) => labels.cluster !== prefix)
      .map((user) => ({ container: user.name, kind, name }));
  };
  const volumes = await engine.volumeNames({ label: [`${clusterLabel}=${prefix}`] });
  const network = networkName(prefix);
  const attached = await Promise.all([
    // a stopped container blocks the removal of a volume, but not of a network
    usersOf('network', network, { network: [network], status: upStates }),
    ...volumes.map(async (volume) => usersOf('volume', volume, { volume: [volume] })),
  ]);
  return attached.flat();
}

/** Names the container and the fix. @param docker how a command for its engine begins */
export function describeAttached({ container, kind, name }: Attached, docker = 'docker'): string {
  return kind === 'network'
    ? `container ${container}, which is not the cluster's, is connected to ${name}; run: ${docker} network disconnect ${name} ${container}`
    : `container ${container}, which is not the cluster's, uses volume ${name}; if it may go, run: ${docker} rm --force ${container}`;
}
