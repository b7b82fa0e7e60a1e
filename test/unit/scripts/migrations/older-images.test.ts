import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { projectDirectory } from '../../../../scripts/lib/paths.js';
import { mayDiffer, mayShareWal } from '../../../../scripts/migrations/older-images.js';

const dockerfile = readFileSync(join(projectDirectory, 'images/server/Dockerfile'), 'utf8');
const today = { rewind: /^ +pgraft\.rewind="(.+)"/m.exec(dockerfile)?.[1] ?? 'recovers-first' };

describe('beside servers of this image,', () => {
  it.each([
    ['1c339b6 is compared, and its WAL is left to the repair', {}, [true, true]],
    ['7b03924 is compared with its WAL', { rewind: 'recovers-first' }, [true, false]],
    ['this image is not compared', today, [false, false]],
  ])('a server of %s', (_, container, expected) => {
    const containers = [today, container, today];
    expect([mayDiffer(containers), mayShareWal(containers)]).toEqual(expected);
  });
});
