/** The course of a deploy, with a Terraform that a script plays. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { deploy } from '../../../../scripts/app/deploy.js';
import { initialize, makePlan, type Planning, type SavedPlan } from '../../../../scripts/app/saved-plan.js';
import { UserError } from '../../../../scripts/lib/errors.js';

/** It runs in the stack's directory. Like the real one, init fails at a lock file that pins another provider. */
const script = `#!/bin/sh
echo "$* $DOCKER_HOST" >>calls
case "$1" in
  init)
    if grep -qs other .terraform.lock.hcl; then echo "Error: the checksum differs" >&2; exit 1; fi
    mkdir -p .terraform/providers; echo '{}' >.terraform/terraform.tfstate; echo pinned >.terraform.lock.hcl ;;
  plan)
    for arg; do case "$arg" in -out=*) echo saved >"\${arg#-out=}" ;; esac; done
    cat printed || { echo "Error: the provider is damaged" >&2; exit 1; } ;;
  show) echo '{"format_version": "1.2"}' ;;
esac
`;
const noChanges = 'No changes. Your infrastructure matches the configuration.';

let directory: string;
let own: Planning;
let builtIn: Planning;

const write = (name: string, text: string) => {
  writeFileSync(join(directory, name), text, { mode: 0o755 });
};
const calls = () => readFileSync(join(directory, 'calls'), 'utf8').trim().split('\n');
const commands = () => calls().map((call) => call.split(' ')[0]);
const plan = async (planning: Planning) => makePlan(planning, join(directory, 'tfplan'));

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'pgraft-deploy-'));
  write('terraform', script);
  write('cdk.tf.json', '{"terraform": {}, "provider": {"docker": []}}');
  write('printed', 'Plan: 1 to add, 0 to change, 0 to destroy.');
  const stack = { name: 'cluster', directory, clusters: [], warnings: [] };
  own = { terraform: join(directory, 'terraform'), stack, env: { PATH: process.env['PATH'] }, writes: true };
  builtIn = { ...own, stack: { ...stack, standalone: 'shop' }, isWhole: true };
});
afterEach(() => {
  rmSync(directory, { recursive: true });
});

describe('a deploy', () => {
  const run = async (planning: Planning, approve: (saved: SavedPlan) => void, applied: string[]) =>
    deploy({
      prepare: async () => Promise.resolve(planning),
      async approve(saved) {
        approve(saved);
        return Promise.resolve(saved);
      },
      apply: async ({ file }) => Promise.resolve(void applied.push(readFileSync(file, 'utf8'))),
      finish: async ({ file }) => Promise.resolve(file),
    });

  it('plans once, applies the saved plan, and leaves no copy of it', async () => {
    const applied: string[] = [];
    const file = await run(builtIn, () => undefined, applied);
    expect([commands(), applied]).toEqual([['init', 'plan'], ['saved\n']]);
    expect(existsSync(file)).toBe(false);
  });

  it('applies nothing that is not approved', async () => {
    const applied: string[] = [];
    const refuse = () => {
      throw new UserError('Dangerous');
    };
    await expect(run(own, refuse, applied)).rejects.toThrow('Dangerous');
    expect(applied).toEqual([]);
  });
});

describe('terraform init', () => {
  it("always runs in a user's stack", async () => {
    await initialize(own);
    await initialize(own);
    expect(commands()).toEqual(['init', 'init']);
  });

  it('runs once in the built-in app, and again after Terraform has failed', async () => {
    await initialize(builtIn);
    await initialize(builtIn);
    rmSync(join(directory, 'printed'));
    await expect(plan(builtIn)).rejects.toThrow('plan of stack cluster failed: Error: the provider is damaged');
    await initialize(builtIn);
    expect(commands()).toEqual(['init', 'plan', 'init']);
  });

  it("gives up the built-in app's lock file if it must, and never that of a user", async () => {
    write('.terraform.lock.hcl', 'other');
    await expect(initialize(own)).rejects.toThrow('the checksum differs');
    await initialize(builtIn);
    expect(commands()).toEqual(['init', 'init', 'init']);
  });
});

describe('a plan', () => {
  it('locks the state unless it is only for a review', async () => {
    await plan(own);
    await plan({ ...own, writes: false });
    expect(calls().map((call) => call.includes('-lock=false'))).toEqual([false, true]);
  });

  it('trusts the state without Docker, and does not ask the engine that does not answer', async () => {
    await plan({ ...own, lacksDocker: true });
    expect(calls()).toEqual([expect.stringMatching(/ -refresh=false unix:\/\/.*docker\.sock$/)]);
  });

  it.each([
    [`docker_network.network: Refreshing state... [id=1]\n\n${noChanges}\n\nTerraform has compared`, true],
    ['Changes to Outputs:\n  + nodes = {}', false],
    [`  + input = <<-EOT\n        ${noChanges}\n    EOT\nPlan: 1 to add, 0 to change, 0 to destroy.`, false],
    ['', false],
  ])('that prints %j is empty: %s', async (printed, isEmpty) => {
    write('printed', printed);
    expect((await plan(builtIn)).isEmpty).toBe(isEmpty);
  });
});
