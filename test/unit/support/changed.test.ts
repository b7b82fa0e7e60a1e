import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { mustRun } from '../../support/shell.js';
import { explain } from '../../tiers/changed/explain.js';
import { changeSince } from '../../tiers/changed/git.js';
import { jobs, jobsFor, wholeGate, withinGate } from '../../tiers/changed/jobs.js';
import { Selector } from '../../tiers/changed/select.js';
import { always, matches, rowOf, staticChecks, table } from '../../tiers/changed/table.js';
import { Users } from '../../tiers/changed/users.js';
import { matching } from '../../tiers/files.js';
import { nightly } from '../../tiers/suites/table.js';
import { gateFiles } from '../../tiers/tiers.js';

const root = join(import.meta.dirname, '..', '..', '..');

function temporary(): string {
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-changed-'));
  onTestFinished(() => {
    rmSync(directory, { recursive: true });
  });
  return directory;
}

/** `npm test` also runs in a source archive, so git reads the files with a directory of its own. */
async function listFiles(): Promise<string[]> {
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-changed-'));
  try {
    await mustRun('git', ['init', '--quiet', directory]);
    const list = ['--git-dir', join(directory, '.git'), 'ls-files', '-z', '--others', '--exclude-standard'];
    const { stdout } = await mustRun('git', list, { cwd: root });
    return stdout.split('\0').filter((file) => file !== '');
  } finally {
    rmSync(directory, { recursive: true });
  }
}

const files = await listFiles();
const selector = new Selector(root, files);
const select = (...paths: string[]) => selector.select(paths);

describe('the table of paths', () => {
  it('has a row for every file, and a file for every pattern', () => {
    expect(files.filter((file) => rowOf(file) === undefined)).toEqual([]);
    const isUsed = (pattern: string, row: unknown) =>
      files.some((file) => matches(pattern, file) && rowOf(file) === row);
    expect(table.flatMap((row) => row.paths.filter((pattern) => !isUsed(pattern, row)))).toEqual([]);
  });

  it('names only tests that exist, and reaches every suite and campaign without running everything', () => {
    const parts = table.filter((row) => 'checks' in row);
    const samples = parts.flatMap((row) => files.findLast((file) => rowOf(file) === row) ?? []);
    const tests = ['test/support/node-container.ts', 'test/unit/node/node-shell.ts', 'test/fuzz/targets.ts'];
    const narrow = [...samples, ...tests]
      .map((path) => select(path))
      .filter(({ reasons }) => reasons.every((reason) => !('everything' in reason)));
    expect(new Set(narrow.flatMap(({ rows }) => rows))).toEqual(new Set(nightly.map(({ name }) => name)));
  });

  it.each([
    ['types', /\.(ts|mjs)$/],
    ['clang-format', /\.[ch]$/],
    ['shellcheck', /\.sh$/],
    ['gofmt', /^(provider|test\/faults)\/.*\.go$/],
  ] as const)('runs %s for every file of its kind', (check, kind) => {
    const lacking = files.filter((file) => {
      const row = rowOf(file);
      return kind.test(file) && row !== undefined && 'checks' in row && !row.checks.includes(check);
    });
    expect(lacking).toEqual([]);
  });

  it('knows the static checks of .ci/run', () => {
    const body = /^static_checks\(\) \{$[^]*?^\}/m.exec(readFileSync(join(root, '.ci', 'run'), 'utf8'))?.[0] ?? '';
    const names = [...body.matchAll(/^ +(?:check|begin) '([^']+)'/gm)].map(([, name]) => name);
    expect(names.sort()).toEqual([...staticChecks, 'programs of the test hosts'].sort());
  });
});

describe('the selection', () => {
  it.each(['images/server/node/loop/run.sh', 'images/README.md', 'new/file.ts', 'test/support/seed.ts'])(
    'is everything for %s',
    (path) => {
      expect(select(path)).toMatchObject({
        checks: staticChecks,
        tests: gateFiles(),
        rows: nightly.map(({ name }) => name),
      });
    },
  );

  it('has only the quickest tests for a page that no test types', () => {
    const tests = matching(always.tests).sort();
    expect(select('docs/internals/failover.md')).toMatchObject({ checks: ['format'], tests });
  });

  it('has the test that types a page, or names its suite', () => {
    expect(select('docs/internals/sql.md').tests).toContain('extension/server/sql-manual.test.ts');
    expect(select('docs/guide/production.md').rows).toContain('machines');
    expect(select('docs/guide/move-in.md')).toMatchObject({ rows: ['lived-in'] });
  });

  it('names the suites that cover a change', () => {
    const selection = select('test/cluster/sites/move.test.ts', 'test/faults/way-back.test.ts');
    expect(explain(selection)).toMatch(/\.ci\/suites storage sites$/m);
    expect(explain(select('docs/internals/failover.md'))).not.toContain('.ci/suites');
  });

  it('has the importers and the clusters of a feature, and says what it leaves', () => {
    const selection = select('scripts/status/health.ts');
    expect(selection.tests).toEqual(
      expect.arrayContaining(matching(['faults/apart', 'cluster/lifecycle', 'stack/plan'])),
    );
    expect(selection.tests).not.toContain('unit/node/rejoin.test.ts');
    expect(explain(selection)).toMatch(/Left to the whole \.ci\/run[^]*cluster\/tarball\b/);
  });

  it.each([
    ['provider/main.go', 'provider/go.test.ts'],
    ['test/cluster/tls.test.ts', 'cluster/tls.test.ts'],
    ['test/extension/core/lease_test.c', 'extension/core/lease_test.c'],
    ['test/extension/core/check.h', 'extension/core/lease_test.c'],
    ['test/extension/core/check.h', 'extension/schedules.test.ts'],
    ['test/extension/schedules/dice.c', 'extension/schedules.test.ts'],
    ['test/hosts/rig/relay.ts', 'hosts/lifecycle.test.ts'],
    ['test/support/write-record.ts', 'unit/support/write-record.test.ts'],
  ])('for %s has %s', (path, test) => {
    expect(select(path).tests).toContain(test);
  });

  it('follows imports to a deleted file, and not those of types', () => {
    const directory = temporary();
    const sources = {
      'a.ts': "export * from './gone.js';",
      'b.ts': "await import('./a.js');",
      'c.ts': "import type { A } from './a.js';",
    };
    for (const [name, text] of Object.entries(sources)) writeFileSync(join(directory, name), text);
    expect([...new Users(directory, Object.keys(sources)).of(['gone.ts'])]).toEqual(['gone.ts', 'a.ts', 'b.ts']);
  });
});

describe('the jobs of a pull request', () => {
  const jobsOf = (...paths: string[]) => jobsFor(withinGate(select(...paths)));

  it('start no cluster for a page, unless a test types that page on a cluster', () => {
    const pages = files.filter((file) => file.endsWith('.md') && !/^(test|images)\//.test(file));
    const typed = {
      'docs/internals/sql.md': ['code', 'extension'],
    };
    const others = pages.filter((page) => !(page in typed));
    expect(others).toEqual(expect.arrayContaining(['README.md', 'CHANGELOG.md', 'docs/guide/team.md']));
    expect(jobsOf(...others)).toEqual(['code']);
    expect(Object.fromEntries(Object.keys(typed).map((page) => [page, jobsOf(page)]))).toEqual(typed);
  });

  it.each(['new/file.ts', '.github/workflows/checks.yml', '.github/actions/prepare/action.yml'])(
    'run everything for %s',
    (path) => {
      expect(jobsOf(path)).toEqual(jobs);
      expect(withinGate(select(path))).toMatchObject(wholeGate());
    },
  );

  it('are never none, since GitHub refuses an empty matrix', () => {
    expect(jobsOf()).toEqual(['code']);
  });
});

describe('a change', () => {
  /** On the branch `work`, which `main` has left behind by one commit. */
  async function repository() {
    const cwd = temporary();
    const identity = ['-c', 'user.name=a', '-c', 'user.email=a@example.org', '-c', 'commit.gpgsign=false'];
    const git = async (...args: string[]) => mustRun('git', [...identity, ...args], { cwd });
    const write = (name: string, text = name) => {
      writeFileSync(join(cwd, name), text);
    };
    const commit = async (...names: string[]) => {
      for (const name of names) write(name);
      await git('add', '.');
      await git('commit', '--message', 'next');
    };
    await git('init', '--initial-branch', 'main');
    write('.gitignore', 'ignored');
    await commit('renamed', 'deleted', 'unstaged', 'same');
    await git('branch', 'work');
    await commit('only-on-main');
    await git('switch', 'work');
    return { cwd, git, write, commit };
  }

  it('is all that differs from the merge base', async () => {
    const { cwd, git, write, commit } = await repository();
    expect((await changeSince('main', cwd)).paths).toEqual([]);
    await git('mv', 'renamed', 'new näme');
    await commit('committed');
    for (const name of ['staged', 'unstaged', 'untracked', 'ignored']) write(name, 'other');
    await git('add', 'staged');
    rmSync(join(cwd, 'deleted'));
    const paths = ['committed', 'deleted', 'new näme', 'renamed', 'staged', 'unstaged', 'untracked'];
    expect((await changeSince('main', cwd)).paths).toEqual(paths);
  });

  it('is refused for a base that is no commit, and where a shallow clone lacks the merge base', async () => {
    const { cwd, git, commit } = await repository();
    await expect(changeSince('mian', cwd)).rejects.toThrow('the base "mian" is no commit here; name a branch');
    await commit('committed');
    const clone = temporary();
    await git('clone', '--depth', '1', '--no-single-branch', `file://${cwd}`, clone);
    await expect(changeSince('origin/main', clone)).rejects.toThrow(/no commit in common.*git fetch --unshallow/);
  });
});
