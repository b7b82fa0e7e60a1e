import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { runTarget } from '../fuzz/run-target.js';
import { compileTargets, fuzzStage } from '../fuzz/stage.js';
import { extensionSource, fuzzTargets } from '../fuzz/targets.js';

/**
 * A short version of `npm run fuzz`. Each parser gets its corpus, which includes the inputs of all fixed bugs,
 * and then five thousand random inputs from a fixed seed.
 */
const iterations = 5_000;
/** A target ends after its inputs. This only ends one that hangs, and the handshakes of TLS need minutes on a slow machine. */
const seconds = 600;
const buildDeadline = 10 * 60_000;

let stage = '';
let work = '';

beforeAll(async () => {
  work = await mkdtemp(join(tmpdir(), 'pgraft-fuzz-programs-'));
  stage = await fuzzStage();
  await compileTargets(stage, extensionSource, work);
}, buildDeadline);
afterAll(() => rm(work, { recursive: true, force: true }));

describe.concurrent('a parser of external input survives its corpus and five thousand random inputs', () => {
  for (const target of fuzzTargets()) {
    test(target.name, { timeout: (seconds + 150) * 1_000 }, async () => {
      const findings = join(work, 'findings');
      const result = await runTarget({
        ...{ stage, programs: work, target, iterations, findings },
        ...{ seed: 1, limit: seconds },
      });
      expect(result.finding).toBeUndefined();
      expect(result.corpus.files).toBeGreaterThan(0);
      expect(result.coverage).toBeGreaterThan(0);
      expect(result.iterations).toBeGreaterThanOrEqual(iterations);
    });
  }
});
