import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { applyPlan } from '../../../../scripts/app/apply-plan.js';
import { messageOf } from '../../../../scripts/lib/errors.js';

describe('a quiet apply that fails', () => {
  let directory: string;

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'pgraft-apply-'));
  });
  afterEach(() => {
    rmSync(directory, { recursive: true });
  });

  /** `sh apply …` runs the script of that name in the stack's directory. */
  async function failureAfter(output: string): Promise<string> {
    writeFileSync(join(directory, 'apply'), `echo '${output}' >&2; exit 1`);
    const stack = { name: 'shop', directory };
    const plan = {
      terraform: 'sh',
      env: process.env,
      file: join(directory, 'tfplan'),
      own: new Map<string, never>(),
      stack,
    };
    return applyPlan(plan, { add: () => undefined, whereabouts: () => '' }).then(() => 'no failure', messageOf);
  }

  it('points to the error that it has shown', async () => {
    expect(await failureAfter('Error: no such image')).toMatch(/failed; see the error above$/);
  });

  it('warns of lost output and an unsaved state if it has shown none', async () => {
    const message = await failureAfter('aws_instance.db: Creating...');
    expect(message).toMatch(/output may have been lost.*state may not have been saved/);
    expect(message).not.toContain('error above');
  });
});
