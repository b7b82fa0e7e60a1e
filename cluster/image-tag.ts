/** The tags and build contexts of the images. `root` is always this program's directory. */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { contentHash } from './content-hash.js';

/** The image that was built last, whatever its content. */
export const latestImage = 'postgres-pgraft:17';

/** The build context of the node image. */
export function imageContext(root: string): string {
  return join(root, 'images', 'server');
}

/**
 * The tag for the current build context: `postgres-pgraft:17-<12 hex digits>`. Extra Debian packages or a PostgreSQL
 * release add `-<8 hex digits>`.
 */
export function imageTag(root: string, packages: readonly string[] = [], release?: string): string {
  const tag = `${latestImage}-${contentHash(imageContext(root))}`;
  const asked = [...packages, ...(release === undefined ? [] : [`postgresql-17=${release}`])];
  if (asked.length === 0) return tag;
  return `${tag}-${createHash('sha256').update(asked.join(' ')).digest('hex').slice(0, 8)}`;
}

/** A service that runs beside the servers, with an image of its own. */
export type Companion = 'pooler' | 'exporter';

/** The build context of a companion's image. */
export function companionContext(companion: Companion, root: string): string {
  return join(root, 'images', companion);
}

/** The tag for a companion's current build context. */
export function companionTag(companion: Companion, root: string): string {
  return `postgres-pgraft-${companion}:${contentHash(companionContext(companion, root))}`;
}

/** The tag without the suffix for packages and release. */
export function contentOf(tag: string): string {
  return tag.replace(/(-[0-9a-f]{12})-[0-9a-f]{8}$/, '$1');
}
