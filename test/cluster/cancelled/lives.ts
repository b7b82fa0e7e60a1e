/** The cases of one of three lives. Each life has a file, so that they can run side by side. */
import { afterAll, beforeAll, it } from 'vitest';
import { localGround } from '../../support/cancelled/ground.js';
import { caseTimeout, Life } from '../../support/cancelled/life.js';
import { cancelText, drawCancel, operations } from '../../support/cancelled/moments.js';
import { Pipeline } from '../../support/cancelled/pipeline.js';
import { seed } from '../../support/seed.js';

const added = 2;

export function testLife(number: 1 | 2 | 3): void {
  let pipeline: Pipeline;
  let life: Life;

  beforeAll(async () => {
    pipeline = await Pipeline.open(localGround);
    life = new Life(pipeline, { added, lowers: true });
  });
  afterAll(async () => {
    await life.end();
    await pipeline.close();
  });

  for (const operation of operations) {
    const cancel = drawCancel(seed, number, operation, added);
    it(`life ${number}: ${operation} is resumed after ${cancelText(cancel)}`, { timeout: caseTimeout }, async () =>
      life.take(operation, cancel, `seed ${seed}, life ${number}`),
    );
  }
}
