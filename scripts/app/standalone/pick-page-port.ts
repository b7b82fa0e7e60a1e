/** Picks the ports at which a new standalone cluster publishes its status page. */
import { portOffsets, serverPort } from '../../../cluster/endpoints.js';
import { takesPickedPort, withoutPickedPort } from '../../../cluster/settings/page-port.js';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { lastPort } from '../../../cluster/settings/types.js';
import { clusterTopology, hostPorts, maximumNodes } from '../../../cluster/topology.js';
import type { Docker } from '../../access/docker.js';
import { protectedPorts } from '../../access/protection.js';
import { seemsStandalone } from '../../lib/own-stack.js';
import { objectsOf } from '../../operations/shared/labelled-objects.js';
import { isFree } from '../../preflight/guards.js';
import { readLocalRecord } from '../../state/deploy-record.js';

const attempts = 20;

/**
 * The settings with a picked `healthPort`, or with none if no ports are free. The caller holds the lock on the machines.
 * It writes nothing.
 *
 * @returns undefined if the settings stay as they are, because the cluster is not new or takes no picked port
 */
export async function withPickedPort(settings: ClusterSettings, docker: Docker): Promise<ClusterSettings | undefined> {
  if (!takesPickedPort(settings) || !(await isNew(settings.prefix, docker))) return undefined;
  // a first start that created nothing may have left its port in settings.json
  const declared = withoutPickedPort(settings);
  const healthPort = await findFreePorts(declared, docker);
  return healthPort === undefined ? declared : { ...declared, healthPort, isHealthPortPicked: true };
}

/** Docker is asked too, because the folder of a running cluster may be lost. */
async function isNew(prefix: string, docker: Docker): Promise<boolean> {
  if (seemsStandalone(prefix) || readLocalRecord(prefix).restore !== undefined) return false;
  return (await objectsOf(prefix, docker)).length === 0;
}

/** The first of enough free ports for the largest cluster, so that this one can grow. */
async function findFreePorts(settings: ClusterSettings, docker: Docker): Promise<number | undefined> {
  const own = hostPorts(clusterTopology({ ...settings, nodes: maximumNodes })).map(({ port }) => port);
  const reserved = new Set([own, ...(await protectedPorts(docker)).values()].flat());
  const isUsable = async (port: number) =>
    port <= lastPort && !reserved.has(port) && isFree(port, settings.bindAddress);
  for (let attempt = 0; attempt < attempts; attempt += 1) {
    // the distance of the session address keeps clear of neighbouring clusters, whose ports look free while they are stopped
    const first = settings.postgresPort + portOffsets.page + attempt * portOffsets.session;
    const ports = Array.from({ length: maximumNodes }, (_, index) => serverPort(first, index + 1));
    if ((await Promise.all(ports.map(isUsable))).every(Boolean)) return first;
  }
  return undefined;
}
