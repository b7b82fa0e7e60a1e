/** Tells the standby clusters of a cluster that it is destroyed. Its servers note every other end of an archive themselves. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { Docker } from '../../access/docker.js';
import { ofNode, runIn } from '../../access/image/client.js';
import { unlessRefusal } from '../../lib/errors.js';

/** Milliseconds. */
const deadline = 10_000;

/** It never fails: without the note, they find out by its silence. If the destroy fails, later signs of life void the note. */
export async function noteDestroy({ nodes, backup }: HookCluster, docker: Docker): Promise<void> {
  if (backup?.s3 === undefined) return;
  const note = ofNode('end-archive', 'destroyed');
  await Promise.all(
    nodes.map(async ({ container }) => runIn(docker, container, note, { deadline }).catch(unlessRefusal)),
  );
}
