/** What a test samples or draws at random follows from one number, which the run prints. */
const limit = 2 ** 31;

/** Fixed, so that two runs of the gate differ only by the change between them. `.ci/nightly` and campaigns draw new ones. */
const gateSeed = 1_144_564_916;

/** @throws Error when `text` is no seed */
export function parseSeed(text: string): number {
  if (!/^\d{1,10}$/.test(text) || Number(text) >= limit) {
    throw new Error(`PGRAFT_TEST_SEED is ${JSON.stringify(text)}; make it a whole number from 0 to ${limit - 1}`);
  }
  return Number(text);
}

const chosen = process.env['PGRAFT_TEST_SEED'];

export const seed = chosen ? parseSeed(chosen) : gateSeed;
