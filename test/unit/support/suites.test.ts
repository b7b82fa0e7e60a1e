/** .ci/suites with played runs. tiers.test.ts has what the suites consist of. */
import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { mustRun } from '../../support/shell.js';
import type { runChild } from '../../tiers/child.js';
import { matching } from '../../tiers/files.js';
import { Checkout } from '../../tiers/suites/checkout.js';
import { fileResultsVariable, readFileResults } from '../../tiers/suites/file-results.js';
import { Results, type FileResult } from '../../tiers/suites/results.js';
import { resume, type Ended } from '../../tiers/suites/resume.js';
import { tableOf, tallyOf } from '../../tiers/suites/summary.js';
import type { Suite } from '../../tiers/suites/table.js';
import { testSuite } from '../../tiers/suites/test-suite.js';
import { ours, runVitest } from './child-vitest.js';

function temporary(): string {
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-suites-'));
  onTestFinished(() => {
    rmSync(directory, { recursive: true });
  });
  return directory;
}

describe('the suites of a commit', () => {
  const suites: Suite[] = ['a', 'b', 'c'].map((name) => ({ name, tests: [] }));
  const first = '1'.repeat(40);
  const second = '2'.repeat(40);

  /** What happens in a suite's run. */
  type Play = Ended['outcome'] | 'killed' | 'edited';

  /** One call of the command. Each suite takes 90 s, and has five tests, of which two fail if it does. */
  async function call(directory: string, commit: string, plays: Record<string, Play> = {}, chosen = suites) {
    const results = new Results(directory);
    const ran: string[] = [];
    let time = 0;
    const test = ({ name }: Suite): Promise<Ended> => {
      const play = plays[name] ?? 'passed';
      ran.push(name);
      time += 90_000;
      if (play === 'killed') return Promise.reject(new Error('killed'));
      const failed = play === 'failed' ? 2 : 0;
      const files = [{ file: `${name}.test.ts`, seconds: 80, passed: 5 - failed, failed }];
      return Promise.resolve({ outcome: play === 'edited' ? 'passed' : play, files });
    };
    const changes = () => Promise.resolve(ran.some((name) => plays[name] === 'edited') ? ['main.ts'] : []);
    await resume(chosen, { checkout: { commit, changes }, results, test, now: () => time, print: () => undefined });
    return { ran, ...tallyOf(chosen, commit, results.all()) };
  }

  it('are each recorded with the commit, and with their own time and that of their files', async () => {
    const directory = temporary();
    expect(await call(directory, first)).toEqual({ ran: ['a', 'b', 'c'], passed: 15, failed: 0 });
    expect(new Results(directory).all()[1]).toEqual({
      ...{ suite: 'b', commit: first, run: 2, started: '1970-01-01T00:01:30.000Z', outcome: 'passed', seconds: 90 },
      files: [{ file: 'b.test.ts', seconds: 80, passed: 5, failed: 0 }],
    });
  });

  it('go on after a failure, and the next call repeats only that suite', async () => {
    const directory = temporary();
    expect(await call(directory, first, { b: 'failed' })).toEqual({ ran: ['a', 'b', 'c'], passed: 13, failed: 2 });
    expect(await call(directory, first)).toEqual({ ran: ['b'], passed: 15, failed: 0 });
    expect(await call(directory, first)).toEqual({ ran: [], passed: 15, failed: 0 });
    const outcomes = new Results(directory).all().map(({ outcome }) => outcome);
    expect(outcomes).toEqual(['passed', 'failed', 'passed', 'passed']);
  });

  it.each(['interrupted', 'edited'] as const)('stop at a suite that is %s, and go on with it', async (play) => {
    const directory = temporary();
    expect(await call(directory, first, { b: play })).toMatchObject({ ran: ['a', 'b'], failed: 2 });
    expect(await call(directory, first)).toEqual({ ran: ['b', 'c'], passed: 15, failed: 0 });
  });

  it('show a run that never ended as interrupted', async () => {
    const directory = temporary();
    await expect(call(directory, first, { b: 'killed' })).rejects.toThrow('killed');
    expect(new Results(directory).all().at(-1)).toMatchObject({ suite: 'b', outcome: 'interrupted' });
    expect((await call(directory, first)).ran).toEqual(['b', 'c']);
  });

  it("take no pass of another commit, and keep their own through that commit's failures", async () => {
    const directory = temporary();
    await call(directory, first);
    expect(tallyOf(suites, second, new Results(directory).all())).toEqual({ passed: 0, failed: 3 });
    expect((await call(directory, second, { a: 'failed' })).ran).toEqual(['a', 'b', 'c']);
    expect(await call(directory, first)).toEqual({ ran: [], passed: 15, failed: 0 });
  });

  it('keep the order of more than nine runs', async () => {
    const directory = temporary();
    const one = suites.slice(0, 1);
    for (let round = 0; round < 9; round += 1) await call(directory, first, { a: 'failed' }, one);
    expect(await call(directory, first, {}, one)).toEqual({ ran: ['a'], passed: 5, failed: 0 });
  });

  it('end with a table of suite, commit and result', async () => {
    const directory = temporary();
    await call(directory, first, {}, suites.slice(0, 2));
    await call(directory, second, { a: 'failed' }, suites.slice(0, 1));
    expect(tableOf(suites, second, new Results(directory).all()).split('\n')).toEqual([
      'suite  commit    result                    time',
      'a      22222222  failed                    1m 30s',
      'b      11111111  passed on another commit  1m 30s',
      'c      -         not run',
    ]);
  });

  it('name a damaged record', async () => {
    const directory = temporary();
    writeFileSync(join(directory, '1-a.json'), '{ "outcome": "passed" }');
    await expect(call(directory, first)).rejects.toThrow(/1-a\.json is no result of a suite.*remove it/);
  });
});

describe('the working tree', () => {
  async function repository() {
    const cwd = temporary();
    const identity = ['-c', 'user.name=a', '-c', 'user.email=a@example.org', '-c', 'commit.gpgsign=false'];
    const git = async (...args: string[]) => (await mustRun('git', [...identity, ...args], { cwd })).stdout.trim();
    const write = (name: string, text = 'other') => {
      writeFileSync(join(cwd, name), text);
    };
    await git('init');
    write('.gitignore', 'ignored');
    write('tracked', 'first');
    // a coarse clock could give the next write the same time
    utimesSync(join(cwd, 'tracked'), 0, 0);
    await git('add', '.');
    await git('commit', '--message', 'first');
    return { cwd, git, write };
  }

  it('is its commit whatever git ignores', async () => {
    const { cwd, git, write } = await repository();
    const checkout = await Checkout.open(cwd);
    write('ignored');
    expect(checkout.commit).toBe(await git('rev-parse', 'HEAD'));
    expect(await checkout.changes()).toEqual([]);
  });

  it.each(['tracked', 'untracked'])('is no commit once the %s file is written', async (name) => {
    const { cwd, write } = await repository();
    const checkout = await Checkout.open(cwd);
    write(name);
    expect(await checkout.changes()).toEqual([name]);
    await expect(Checkout.open(cwd)).rejects.toThrow(`commit or remove the changes of ${name}`);
  });

  it('has changed after a commit, and after an edit that was taken back', async () => {
    const { cwd, git, write } = await repository();
    const checkout = await Checkout.open(cwd);
    write('tracked');
    write('tracked', 'first');
    await git('commit', '--allow-empty', '--message', 'second');
    expect(await checkout.changes()).toEqual(['HEAD', 'tracked']);
  });
});

describe('the run of one suite', () => {
  const suite: Suite = { name: 'a', tests: ['faults/losses', 'faults/past'] };
  const [one, other] = matching(suite.tests).map((file) => ({ file, seconds: 1, passed: 3, failed: 0 })) as [
    FileResult,
    FileResult,
  ];

  function played(files: readonly FileResult[], ended = {}, seen: NodeJS.ProcessEnv = {}): typeof runChild {
    return (_program, _args, env) => {
      Object.assign(seen, env);
      writeFileSync(env[fileResultsVariable] ?? '', files.map((file) => `${JSON.stringify(file)}\n`).join(''));
      return Promise.resolve({ status: 0, interrupted: false, ...ended });
    };
  }

  it.each([
    ['passed', 'every file has', [one, other], {}],
    ['failed', 'vitest has', [one, other], { status: 1 }],
    ['failed', 'a file has not run', [one], {}],
    ['failed', 'a file has, whatever the status', [one, { ...other, failed: 1 }], {}],
    ['interrupted', 'a signal came', [one], { status: 130, interrupted: true }],
  ])('is recorded as %s if %s', async (outcome, _why, files, ended) => {
    expect(await testSuite(suite, {}, played(files, ended))).toEqual({ outcome, files });
  });

  it('has the default depth, seed and image whatever the environment says, and its own version', async () => {
    const env = {
      ...{ PGRAFT_TEST_DEPTH: 'full', PGRAFT_TEST_SEED: '7', PGRAFT_TEST_IMAGE: 'old', PGRAFT_TEST_POSTGRES: '18' },
      PATH: '/bin',
    };
    const variablesOf = async (chosen: Suite) => {
      const seen = {};
      await testSuite(chosen, env, played([], {}, seen));
      return { ...seen, [fileResultsVariable]: undefined };
    };
    expect(await variablesOf(suite)).toEqual({ PATH: '/bin' });
    expect(await variablesOf({ ...suite, version: 18 })).toEqual({
      PATH: '/bin',
      PGRAFT_TEST_POSTGRES: '18',
      PGRAFT_TEST_PACKAGES: 'forky',
    });
  });

  it("has from a real vitest each file's tests, and its time with the hooks", async () => {
    const path = join(temporary(), 'results');
    await runVitest({
      'slow.test.ts': "beforeAll(() => new Promise((done) => setTimeout(done, 350))); it('a', () => {});",
      'mixed.test.ts': "it('a', () => {}); it('b', () => { throw new Error('b'); }); it.skip('c', () => {});",
      'unloadable.test.ts': "throw new Error('at its start');",
      'vitest.config.mjs': `
        import { FileResults } from ${ours('tiers/suites/file-results.ts')};
        const reporters = [new FileResults(${JSON.stringify(path)})];
        export default { test: { globals: true, isolate: false, maxWorkers: 1, reporters } };`,
    });
    const [mixed, slow, unloadable] = readFileResults(path).sort((a, b) => a.file.localeCompare(b.file));
    expect(mixed).toMatchObject({ file: 'mixed.test.ts', passed: 1, failed: 2 });
    expect(slow).toMatchObject({ passed: 1, failed: 0 });
    expect(slow?.seconds).toBeGreaterThanOrEqual(0.3);
    expect(unloadable).toMatchObject({ passed: 0, failed: 1 });
  });
});
