/** The image of a node whose extension was compiled with AddressSanitizer and UndefinedBehaviorSanitizer. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { contentHash } from '../../../cluster/content-hash.js';
import { buildImage, ensureImage } from '../../support/image.js';
import { ensureObjects } from '../net/objects/image.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const directory = join(root, 'test/extension/sanitized');

/** Another image was asked for, which need not have the sanitizers. */
export const chosen = process.env['PGRAFT_TEST_IMAGE'];

/**
 * Like ensureImage(), whose image is the base of this one.
 *
 * @returns pgraft-sanitized:<tag of the objects>-<hash of this variant>
 * @throws Error with the end of the build's output
 */
export function ensureSanitizedImage(): string {
  if (chosen !== undefined) return chosen;
  const objects = ensureObjects();
  const tag = `${objects.replace('objects', 'sanitized')}-${contentHash(directory)}`;
  return buildImage(tag, () => [
    '--build-arg',
    `OBJECTS=${objects}`,
    '--build-arg',
    `NODE=${ensureImage()}`,
    directory,
  ]);
}
