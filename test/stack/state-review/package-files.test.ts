/** What Terraform and a reviewer in CI get of a .deb file in `packages`. */
import { resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { projectDirectory } from '../../../base/directories.mjs';
import { hookCluster } from '../../../cluster/container-definition.js';
import { lastingPart } from '../../../cluster/declaration.js';
import { checkSettings } from '../../../cluster/settings/checks.js';
import { PgraftCluster } from '../../../constructs/pgraft-cluster.js';
import { reviewText } from '../../../scripts/plan/markdown.js';
import { keepDeb, keepFile } from '../../support/package-files.js';
import { synthesizeOwn } from '../own-stack.js';
import { planBetween } from '../plan-between.js';
import { synthesize } from '../synthesize.js';
import { fromState, openProject } from './reviews.js';

const { declare } = openProject();
const planOf = (before: string[], after: string[]) =>
  planBetween(declare({ packages: before }), declare({ packages: after }));

describe('a file in packages', () => {
  it('gives the same configuration by an absolute path, which differs between checkouts', () => {
    const { path } = keepDeb('tiny');
    expect(synthesize({ packages: [resolve(projectDirectory, path)] }).text).toBe(
      synthesize({ packages: [path] }).text,
    );
  });

  it('can be moved without a change, and the servers do not store its path', async () => {
    const { path } = keepDeb('tiny');
    expect((await fromState(planOf([path], [keepDeb('tiny').path]))).level).toBe('none');
    const cluster = hookCluster(checkSettings({ packages: [path] }, 'test'), 'image');
    expect(JSON.stringify(lastingPart({ cluster }))).not.toContain(path);
  });

  it('has its versions and checksums in the review of an update', async () => {
    const [former, present] = [keepDeb('tiny'), keepDeb('tiny', { version: '2.0' })];
    const review = await fromState(planOf([former.path], [present.path]));
    expect(reviewText(review)).toContain(`\`${former.fingerprint}\` → \`${present.fingerprint}\``);
    expect(review.outcome).toBe('unknown');
  });

  it('that CI has not fetched is refused by the review from the state', async () => {
    const pointer = keepFile('version https://git-lfs.github.com/spec/v1\n');
    const review = await fromState(planOf([keepDeb('tiny').path], [pointer]));
    expect(review.outcome).toBe('refused');
    expect(review.cares).toContainEqual(expect.stringContaining('run git lfs pull'));
  });

  it('that is gone gets a warning from the synthesis, which a destroy needs', () => {
    const { warnings } = synthesizeOwn((stack) => new PgraftCluster(stack, 'db', { packages: ['gone.deb'] }));
    expect(warnings).toEqual([expect.stringContaining('will be refused: packages has "gone.deb": there is no such')]);
  });
});
