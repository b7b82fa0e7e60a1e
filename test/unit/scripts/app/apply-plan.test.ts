import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { applyPlan } from '../../../../scripts/app/apply-plan.js';
import { messageOf } from '../../../../scripts/lib/errors.js';
import { eventually } from '../../../support/eventually.js';

let directory: string;
const file = (name: string) => join(directory, name);

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'pgraft-apply-'));
});
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(directory, { recursive: true });
});

/** `sh apply …` runs the script of that name in the stack's directory. */
function planOf(script: string) {
  writeFileSync(file('apply'), script);
  return { terraform: 'sh', env: process.env, file: file('tfplan'), stack: { name: 'shop', directory } };
}

describe('an apply without a terminal', () => {
  it('lets Terraform save its state when Ctrl-C has also ended the reader of its output', async () => {
    const plan = planOf(
      `trap 'echo stopping; touch saved; exit 1' INT; touch up; while [ -e up ]; do sleep 0.05; done`,
    );
    const module = new URL('../../../../scripts/app/apply-plan.ts', import.meta.url);
    const program = `const { applyPlan } = await import(${JSON.stringify(module)});
      const plan = ${JSON.stringify({ ...plan, env: undefined })};
      await applyPlan({ ...plan, env: process.env, own: new Map() }).catch(() => (process.exitCode = 130));`;
    const command = spawn(process.execPath, ['--import', 'tsx', '--input-type=module', '--eval', program]);
    await eventually('Terraform to run', () => existsSync(file('up')), Boolean, 60_000);
    const pipes = [command.stdout, command.stderr];
    await Promise.all(pipes.map(async (pipe) => once(pipe.destroy(), 'close')));
    command.kill('SIGINT');
    const [status] = (await once(command, 'exit')) as [number];
    expect([status, existsSync(file('saved'))]).toEqual([130, true]);
  }, 90_000);

  it('ends with the cause that a hook or the keeper of the lock has left', async () => {
    vi.spyOn(console, 'error').mockReturnValue();
    const plan = planOf(
      `printf 'the lock is lost\\0' >> "$PGRAFT_HOOK_ERRORS"; echo 'Error: execution halted'; exit 1`,
    );
    await expect(applyPlan({ ...plan, own: new Map() })).rejects.toThrow(/^the lock is lost\n.*see the error above$/);
  });
});

describe('a quiet apply that fails', () => {
  const hooks = ['terraform_data.shop-roll1', 'terraform_data.shop-roll2'];

  async function failureAfter(output: string, cause = ''): Promise<string> {
    writeFileSync(file('output'), output);
    writeFileSync(file('hook-errors'), cause && `${cause}\0`);
    const own = new Map(hooks.map((address) => [address, { prefix: 'shop', address }]));
    const log = { add: () => undefined, whereabouts: () => '' };
    return applyPlan({ ...planOf('cp hook-errors "$PGRAFT_HOOK_ERRORS"; cat output >&2; exit 1'), own }, log).then(
      () => 'no failure',
      messageOf,
    );
  }

  it("shows the hooks' error once and whole, and every other error", async () => {
    const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
    const cause = 'the image does not build\n  run docker build to see why';
    const lines = [
      ...hooks.flatMap((hook) => `error: ${cause}`.split('\n').map((line) => `${hook} (local-exec): ${line}`)),
      ...hooks.flatMap((hook) => [
        ...['', 'Error: local-exec provisioner error', '', `  with ${hook},`, ''],
        "Error running command 'node run.mjs roll': exit status 1. Output: error: the",
        ...['image does not build', '  run docker build to see why'],
      ]),
      ...['', 'Error: the bucket is taken', ''],
    ];
    const message = await failureAfter(lines.join('\n'), cause);
    const shown = write.mock.calls.map(([text]) => String(text)).join('');
    expect(message).toContain('the image does not build; run docker build to see why');
    expect(shown).not.toContain('build');
    expect(shown).toContain('Error: the bucket is taken');
  });

  it('points to the error that it has shown', async () => {
    expect(await failureAfter('Error: no such image')).toMatch(/failed; see the error above$/);
  });

  it('warns of lost output and an unsaved state if it has shown none', async () => {
    const message = await failureAfter('aws_instance.db: Creating...');
    expect(message).toMatch(/output may have been lost.*state may not have been saved/);
    expect(message).not.toContain('error above');
  });
});
