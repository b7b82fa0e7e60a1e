/** Finds foreign containers that use a cluster's network or volumes. Docker removes neither while it is in use. */
import { clusterLabel, networkName } from '../../cluster/topology.js';
import { UserError } from '../lib/errors.js';
import { dockerOn, type Engine } from '../access/engine.js';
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
  const usersOf = async (kind: Attached['kind'], name: string, more: readonly string[]): Promise<Attached[]> => {
    const format = `{{.Names}}\t{{.Label "${clusterLabel}"}}`;
    const rows = await engine.rows(['ps', '--all', '--filter', `${kind}=${name}`, ...more, '--format', format]);
    return rows.flatMap(([container = '', cluster]) => (cluster === prefix ? [] : [{ container, kind, name }]));
  };
  const volumes = await engine.rows(['volume', 'ls', '--quiet', '--filter', `label=${clusterLabel}=${prefix}`]);
  // a stopped container blocks the removal of a volume, but not of a network
  const up = ['running', 'paused', 'restarting'].flatMap((status) => ['--filter', `status=${status}`]);
  const attached = await Promise.all([
    usersOf('network', networkName(prefix), up),
    ...volumes.flat().map(async (volume) => usersOf('volume', volume, [])),
  ]);
  return attached.flat();
}

/** Names the container and the fix. @param docker how a command for its engine begins */
export function describeAttached({ container, kind, name }: Attached, docker = 'docker'): string {
  return kind === 'network'
    ? `container ${container}, which is not the cluster's, is connected to ${name}; run: ${docker} network disconnect ${name} ${container}`
    : `container ${container}, which is not the cluster's, uses volume ${name}; if it may go, run: ${docker} rm --force ${container}`;
}
