import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { statePath } from '../../../../cluster/state-path.js';
import {
  claimDeploy,
  refuseDuringDeploy,
  refuseDuringOperation,
  withOperation,
} from '../../../../scripts/lib/operation.js';
import { actionOf } from '../../../../scripts/lib/processes.mjs';
import type { ProcessFacts } from '../../../../scripts/lib/processes.mjs';
import { ownerOf } from '../../../../base/lock.mjs';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'pgraft-operation-'));
});
afterEach(() => {
  rmSync(directory, { recursive: true });
});

describe('withOperation', () => {
  const alone = async (what: string, work: () => Promise<unknown>) => withOperation('pgraft', what, work, directory);

  it('refuses a second one while the first is under way, naming it, and not afterwards', async () => {
    await alone('npm run maintain replica1', async () => {
      await expect(alone('npm run switchover', async () => Promise.resolve())).rejects.toThrow(
        `"npm run maintain replica1" is under way on cluster pgraft (process ${process.pid}): nothing was changed; run this again`,
      );
    });
    expect(await alone('npm run switchover', async () => Promise.resolve('done'))).toBe('done');
  });

  it('can be checked without creating a file', async () => {
    const nowhere = join(directory, 'nowhere');
    refuseDuringOperation('pgraft', nowhere);
    expect(existsSync(nowhere)).toBe(false);
    await alone('npm run maintain replica1', async () => {
      expect(() => {
        refuseDuringOperation('pgraft', directory);
      }).toThrow('"npm run maintain replica1" is under way on cluster pgraft');
      return Promise.resolve();
    });
  });

  it('releases the lock when the work fails', async () => {
    await expect(alone('one', async () => Promise.reject(new Error('no')))).rejects.toThrow('no');
    expect(existsSync(join(directory, 'operation.lock'))).toBe(false);
  });

  it('takes over from a process that is gone', async () => {
    writeFileSync(join(directory, 'operation.lock'), JSON.stringify({ pid: 2 ** 22 + 1, started: '1', what: 'x' }));
    expect(await alone('two', async () => Promise.resolve('done'))).toBe('done');
  });
});

describe('refuseDuringDeploy', () => {
  const terraform = [{ pid: 4711, directory: undefined }];
  const lock = () => {
    const path = statePath(directory, 'pgraft');
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(join(dirname(path), '.terraform.cluster.tfstate.lock.info'), '{}');
  };

  it('refuses while Terraform has the state locked, naming its process and the file', () => {
    lock();
    expect(() => {
      refuseDuringDeploy('pgraft', directory, terraform);
    }).toThrow(/^Terraform is changing cluster pgraft \(process 4711\): nothing was changed; .*\.lock\.info\)$/);
  });

  it.each([
    ['Terraform has not locked it', false, terraform],
    ['a killed Terraform left its lock', true, []],
    ['only that of another project runs', true, [{ pid: 4712, directory: '/elsewhere/cdktf.out/stacks/cluster' }]],
  ])('does not when %s', (_, locked, running) => {
    if (locked) lock();
    expect(() => {
      refuseDuringDeploy('pgraft', directory, running);
    }).not.toThrow();
  });
});

describe('actionOf', () => {
  it.each([
    ['node /p/node_modules/.bin/cdktf deploy *', 'deploy'],
    ['node --no-warnings /p/node_modules/cdktf-cli/bundle/bin/cdktf.js --log-level=x destroy', 'destroy'],
    ['cdktf diff', 'diff'],
    ['node scripts/synth.mjs', undefined],
    ['npm run deploy', undefined],
  ])('%s: %s', (line, expected) => {
    expect(actionOf({ pid: 2, parent: 1, command: line.split(' ') })).toBe(expected);
  });
});

describe('claimDeploy', () => {
  let directory: string;
  const sleepers: ChildProcess[] = [];
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'pgraft-deploy-lock-'));
  });
  afterEach(() => {
    for (const sleeper of sleepers.splice(0)) sleeper.kill();
    rmSync(directory, { recursive: true });
  });

  /** A process that lives, in place of cdktf. */
  async function living(): Promise<number> {
    const child = spawn('sleep', ['60']);
    sleepers.push(child);
    await once(child, 'spawn');
    return child.pid ?? 0;
  }

  type Working = readonly { readonly pid: number; readonly directory: string | undefined }[];

  /** main.ts below `cdktf <action>`, which may itself be below another process. */
  function claim(
    action: string,
    cdktf: number,
    above = 1,
    outdir = '/project/cdktf.out',
    terraform = [] as Working,
  ): ReturnType<typeof claimDeploy> {
    const processes: ProcessFacts[] = [
      { pid: 1_000_000, parent: cdktf, command: ['node', 'scripts/synth.mjs'] },
      { pid: cdktf, parent: above, command: ['node', '/p/node_modules/.bin/cdktf', action, '*'] },
      { pid: above, parent: 1, command: ['node', 'pgraft_cluster.mjs', 'start'] },
    ];
    const describe = (pid: number) => processes.find((facts) => facts.pid === pid);
    return claimDeploy('pgraft', { outdir, directory, describe, from: 1_000_000, terraform: () => terraform });
  }
  const lock = () => JSON.parse(readFileSync(join(directory, 'operation.lock'), 'utf8')) as { pid: number };

  it('refuses a second deploy before it synthesizes, naming the first', async () => {
    const [first, second] = [await living(), await living()];
    claim('deploy', first);
    expect(lock().pid).toBe(first);
    for (const action of ['deploy', 'destroy']) {
      expect(() => {
        claim(action, second);
      }).toThrow(
        `"cdktf deploy" is under way on cluster pgraft (process ${first}): nothing was changed; run this again`,
      );
    }
    claim('deploy', first);
  });

  it('keeps switchover and maintain out of a deploy, and a deploy out of them', async () => {
    claim('deploy', await living());
    const work = withOperation('pgraft', 'npm run switchover', async () => Promise.resolve(), directory);
    await expect(work).rejects.toThrow('"cdktf deploy" is under way');
    rmSync(join(directory, 'operation.lock'));
    const deploy = await living();
    await withOperation(
      'pgraft',
      'npm run maintain replica1',
      async () => {
        expect(() => {
          claim('deploy', deploy);
        }).toThrow(`"npm run maintain replica1" is under way on cluster pgraft (process ${process.pid})`);
        return Promise.resolve();
      },
      directory,
    );
    expect(existsSync(join(directory, 'operation.lock'))).toBe(false);
  });

  it('lets the deploy through that npm start has called', async () => {
    const [start, cdktf] = [await living(), await living()];
    writeFileSync(join(directory, 'operation.lock'), JSON.stringify({ ...ownerOf(start), what: 'npm start' }));
    claim('deploy', cdktf, start);
    expect(lock().pid).toBe(start);
  });

  it('names the running deploy, not its terraform', async () => {
    const [first, second] = [await living(), await living()];
    const outdir = '/project/cdktf.out';
    claim('deploy', first, 1, outdir);
    expect(() => claim('deploy', second, 1, outdir, [{ pid: 4711, directory: `${outdir}/stacks/cluster` }])).toThrow(
      `"cdktf deploy" is under way on cluster pgraft (process ${first})`,
    );
  });

  it('refuses while the terraform of a deploy that was killed still works there, and not for that of another cluster', async () => {
    const cdktf = await living();
    const outdir = '/project/cdktf.out';
    const at = (directory: string | undefined) => [{ pid: 4711, directory }];
    expect(() => claim('deploy', cdktf, 1, outdir, at(`${outdir}/stacks/cluster`))).toThrow(
      '"terraform, of a deploy that was killed," is under way on cluster pgraft (process 4711)',
    );
    for (const other of ['/project/.pgraft/demo/cdktf.out/stacks/cluster', '/project/cdktf.out2', undefined]) {
      expect(claim('deploy', cdktf, 1, outdir, at(other))).toBe('deploy');
      rmSync(join(directory, 'operation.lock'));
    }
  });

  it('distinguishes a new deploy from a destroy and from one under npm start', async () => {
    const [start, cdktf] = [await living(), await living()];
    expect(claim('destroy', cdktf)).toBe('destroy');
    rmSync(join(directory, 'operation.lock'));
    expect(claim('deploy', cdktf)).toBe('deploy');
    writeFileSync(join(directory, 'operation.lock'), JSON.stringify({ ...ownerOf(start), what: 'npm start' }));
    expect(claim('deploy', cdktf, start)).toBeUndefined();
  });

  it('takes over from a deploy that was killed', async () => {
    writeFileSync(join(directory, 'operation.lock'), JSON.stringify({ pid: 2 ** 22 + 1, started: '1', what: 'x' }));
    const next = await living();
    claim('deploy', next);
    expect(lock().pid).toBe(next);
  });

  it('allows read-only commands, unless they would overwrite the stacks of a running deploy', async () => {
    const [first, other] = [await living(), await living()];
    claim('synth', other);
    expect(existsSync(join(directory, 'operation.lock'))).toBe(false);
    claim('deploy', first);
    claim('diff', other, 1, '/project/.pgraft/pgraft/plan');
    expect(() => {
      claim('synth', other);
    }).toThrow('"cdktf deploy" is under way');
    expect(lock().pid).toBe(first);
  });
});
