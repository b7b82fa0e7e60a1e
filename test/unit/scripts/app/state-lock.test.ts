import { describe, expect, it } from 'vitest';
import { lockedState } from '../../../../scripts/app/state-lock.js';

const stack = { name: 'production', directory: 'my out/stacks/production', terraform: 'tofu' };

const refusal = (message: string, id?: string) => `
Error: Error acquiring the state lock

Error message: ${message}
${id === undefined ? '' : `Lock Info:\n  ID:        ${id}\n  Path:      \n  Who:       ann@laptop\n  Created:   2027-01-02 10:03:11 +0000 UTC`}

Terraform acquires a state lock to protect the state from being written
by multiple users at the same time.`;

describe('a locked state', () => {
  it.each([
    ['S3', 'api error PreconditionFailed', 'held', 'ann@laptop since 2027-01-02 10:03:11'],
    ['HTTP', 'HTTP remote state already locked: ID=held', 'attempt', 'another run.'],
    ['HTTP, with a wrapped line', 'HTTP remote state already locked:\nID=held', 'attempt', 'another run.'],
    ['HCP Terraform', 'workspace already locked (lock ID: "held")', 'attempt', 'another run.'],
  ])("of %s is explained with the holder's id", (_, message, id, holder) => {
    const text = lockedState(refusal(message, id), stack);
    expect(text).toContain(`stack production is locked by ${holder}`);
    expect(text).toMatch(
      /Only if no job[^]*\n {2}tofu \$'-chdir=my out\/stacks\/production' force-unlock -force held$/,
    );
  });

  it('is not unlocked if it is local, because its holder is alive', () => {
    expect(lockedState(refusal('resource temporarily unavailable', 'held'), stack)).toMatch(/when that has ended$/);
  });

  it('is not assumed after a refused login, or another error', () => {
    expect(lockedState(refusal('HTTP remote state endpoint invalid auth'), stack)).toBeUndefined();
    expect(lockedState('Error: no such thing\n  ID:  7', stack)).toBeUndefined();
  });
});
