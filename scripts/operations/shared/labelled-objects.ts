/** The Docker objects of a cluster, whether or not a state of Terraform has them. */
import { containersOf, openDocker, type Docker } from '../../access/docker.js';
import { listObjects, type NamedObject } from '../../preflight/guards.js';

export type RemovedObject = Omit<NamedObject, 'id' | 'cluster'>;

/** Everything that carries the cluster's label. */
export async function objectsOf(prefix: string, docker: Docker = openDocker()): Promise<RemovedObject[]> {
  // these tell their machines
  if (docker.machines !== undefined) return (await listObjects(docker)).filter(({ cluster }) => cluster === prefix);
  const objects = await docker.objects(prefix);
  return [
    ...containersOf(objects).map(({ container }) => ({ kind: 'container', name: container }) as const),
    ...objects.volumes.map((name) => ({ kind: 'volume', name }) as const),
    ...objects.networks.map((name) => ({ kind: 'network', name }) as const),
  ];
}
