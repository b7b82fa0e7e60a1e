import { spawn, spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hookTable } from '../../../cluster/hooks.js';

const repository = join(import.meta.dirname, '..', '..', '..');
const run = join('scripts', 'hooks', 'run.mjs');

describe('scripts/hooks/run.mjs', () => {
  let directory: string;

  beforeAll(() => {
    // a project without packages, in which no TypeScript hook can be loaded
    directory = mkdtempSync(join(tmpdir(), 'pgraft-hook-run-'));
    for (const part of ['base', 'setup', 'scripts'])
      cpSync(join(repository, part), join(directory, part), { recursive: true });
  });
  afterAll(() => {
    rmSync(directory, { recursive: true });
  });

  /** Runs a hook of `project` under a process named `<argv0> <action>`, passing `caller` as its process id. */
  async function underTerraform(action: string, hook: string, project: string, caller = '$$', argv0 = 'terraform') {
    const script = join(directory, action);
    writeFileSync(script, `'${process.execPath}' '${join(project, run)}' ${hook} ${caller}\nexit $?\n`);
    const env = { PATH: process.env['PATH'] };
    const child = spawn('sh', [action], { argv0, cwd: directory, env, stdio: ['ignore', 'pipe', 'pipe'] });
    const status = new Promise<number | null>((resolve) => child.once('close', resolve));
    const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr)]);
    return { status: await status, stdout, stderr };
  }

  it.each(['leave', 'roll'])('has nothing to do for %s of a teardown, and loads nothing for it', async (hook) => {
    expect(await underTerraform('destroy', hook, directory)).toEqual({
      status: 0,
      stdout: 'nothing to do: the cluster is torn down\n',
      stderr: '',
    });
  });

  it('recognises a teardown under any name of the Terraform binary', async () => {
    const { stdout } = await underTerraform('destroy', 'leave', directory, '$$', 'terraform1.11.4');
    expect(stdout).toBe('nothing to do: the cluster is torn down\n');
  });

  it('skips in a teardown exactly the scripts that cluster/hooks.ts declares idle', { timeout: 60_000 }, async () => {
    const hooks = Object.entries(hookTable);
    const skipped = [];
    for (const script of hooks.flatMap(([name, { onDestroy }]) => (onDestroy ? [name, onDestroy] : [name])))
      if ((await underTerraform('destroy', script, directory)).status === 0) skipped.push(script);
    const idle = hooks.filter(([, hook]) => hook.idleInTeardown);
    expect(skipped).toEqual(idle.map(([name, { onDestroy }]) => onDestroy ?? name));
  });

  it.each([
    ['apply', 'leave'],
    ['apply', 'roll'],
    ['destroy', 'teardown'],
  ])('in terraform %s runs the hook %s', async (action, hook) => {
    const { status, stderr } = await underTerraform(action, hook, repository);
    expect(status).toBe(1);
    expect(stderr).toContain('PGRAFT_HOOK_INPUT is not set');
  });

  it.each(['leave', 'roll', 'join'])(
    'begins nothing for %s once the Terraform that called it has ended',
    async (hook) => {
      const ended = spawnSync('true').pid;
      expect(await underTerraform('apply', hook, directory, String(ended))).toEqual({
        status: 1,
        stdout: '',
        stderr: 'error: the Terraform that has called this has ended: nothing was begun\n',
      });
    },
  );

  it('is refused where it has to load a hook and cannot', async () => {
    const { status, stderr } = await underTerraform('apply', 'leave', directory);
    expect(status).toBe(1);
    expect(stderr).toContain("Cannot find package 'esbuild'");
  });
});
