/** What the images of earlier releases can have left on a server. Pure. */
import type { Container } from '../access/docker.js';

type Labelled = Pick<Container, 'rewind'>;

/**
 * Up to 0.1.1, which has no label, a rewind could skip changes. Up to 0.1.2 it could keep wrong hint bits, and two
 * primaries could choose the same file for different relations.
 */
export function mayDiffer(containers: readonly Labelled[]): boolean {
  return containers.some(({ rewind }) => rewind === undefined || rewind === 'recovers-first');
}

/** Up to 0.1.1, WAL segments could share a file. Later images separate them at their first start. */
export function mayShareWal(containers: readonly Labelled[]): boolean {
  return containers.some(({ rewind }) => rewind === undefined);
}

/** A primary of 0.1.0 does not repair the replication role. No label tells its image from that of 0.1.1. */
export function mayLackRoleRepair(containers: readonly Labelled[]): boolean {
  return containers.some(({ rewind }) => rewind === undefined);
}
