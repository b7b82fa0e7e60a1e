/** From changed paths to checks and tests. Test files are relative to test/, as in files.ts. */
import { posix } from 'node:path';
import manifest from '../../../package.json' with { type: 'json' };
import { matching, testFiles } from '../files.js';
import { nightly, type Row } from '../suites/table.js';
import { gateFiles } from '../tiers.js';
import { always, rowOf, staticChecks, type StaticCheck } from './table.js';
import { isModule, Users } from './users.js';

/** Why a path runs everything, or which tests of `.ci/run` it runs and why. */
export type Reason =
  | { readonly path: string; readonly everything: string }
  | { readonly path: string; readonly byTable: readonly string[]; readonly byUse: readonly string[] };

export interface Selection {
  readonly reasons: readonly Reason[];
  readonly checks: readonly StaticCheck[];
  readonly tests: readonly string[];
  /** Tests of `.ci/run` that the table leaves to the whole run. */
  readonly left: readonly string[];
  /** The rows of suites/table.ts that cover the change. */
  readonly rows: readonly string[];
}

export class Selector {
  readonly #users: Users;
  readonly #gate = new Set(gateFiles());

  /** @param files all of the repository */
  constructor(
    root: string,
    private readonly files: readonly string[],
  ) {
    this.#users = new Users(root, files);
  }

  select(paths: readonly string[]): Selection {
    const effects = paths.map((path) => this.#effectOf(path));
    const reached = new Set([...this.#usersOf(always.tests), ...effects.flatMap((effect) => [...effect.reached])]);
    // these run whatever their tier
    const own = new Set([...paths, ...effects.flatMap((effect) => effect.own)]);
    const tests = testFiles.filter(
      (file) => reached.has(`test/${file}`) && (this.#gate.has(file) || own.has(`test/${file}`)),
    );
    const checks = [...always.checks, ...effects.flatMap((effect) => effect.checks)];
    return {
      reasons: effects.map(({ reason }) => reason),
      checks: staticChecks.filter((check) => checks.includes(check)),
      tests,
      left: this.#inGate(this.#usersOf(effects.flatMap(({ left }) => left))).filter((file) => !tests.includes(file)),
      rows: nightly.flatMap((row) => (entriesOf(row).some((entry) => reached.has(entry)) ? row.name : [])),
    };
  }

  #effectOf(path: string) {
    const row = rowOf(path) ?? { everything: 'the table does not know it' };
    const own = [...this.#usersOf('own' in row ? (row.own ?? []) : [])];
    const everything = (why: string) => ({
      reason: { path, everything: why },
      checks: staticChecks,
      reached: new Set(this.files),
      left: [],
      own,
    });
    if ('everything' in row) return everything(row.everything);
    if (this.#users.of([path]).has('vitest.config.ts')) return everything('vitest.config.ts uses it');
    const used = this.#users.of([path, ...this.#neighboursOf(path)]);
    // Their support loads most of the program, so imports say little of them: the table chooses, and names the rest.
    const launching = row.left === undefined ? [] : this.#inGate(this.#usersOf(['cluster', 'hosts']));
    for (const file of launching) used.delete(`test/${file}`);
    const listed = this.#usersOf(row.tests ?? []);
    const byUse = this.#inGate(used).filter((file) => !listed.has(`test/${file}`));
    const reason = { path, byTable: this.#inGate(listed), byUse };
    return { reason, checks: row.checks, reached: new Set([...listed, ...used, ...own]), left: row.left ?? [], own };
  }

  /** Tests mount and compile whole folders, so a fixture belongs to the nearest folder that has TypeScript. */
  #neighboursOf(path: string): string[] {
    if (!path.startsWith('test/') || isModule(path) || testFiles.includes(path.slice('test/'.length))) return [];
    for (let folder = posix.dirname(path); ; folder = posix.dirname(folder)) {
      const sources = this.files.filter((file) => file.startsWith(`${folder}/`));
      if (sources.some((file) => file.endsWith('.ts'))) return sources;
    }
  }

  /** @throws Error when a pattern matches nothing: its tests were moved, and would silently not run */
  #usersOf(patterns: readonly string[]): Set<string> {
    const modules = patterns.flatMap((pattern) => {
      const path = `test/${pattern}`;
      const names = [path, `${path}.ts`, `${path}.test.ts`];
      const found = this.files.filter((file) => names.includes(file) || file.startsWith(`${path}/`));
      if (found.length === 0) throw new Error(`nothing matches ${path}; correct test/tiers/changed/table.ts`);
      // a folder stands for its tests, not for other folders' users of its support
      return found.filter((file) => names.includes(file) || file.endsWith('.test.ts'));
    });
    const support = modules.filter((file) => !file.endsWith('.test.ts'));
    return new Set([...modules, ...this.#users.of(support)]);
  }

  #inGate(files: ReadonlySet<string>): string[] {
    return testFiles.filter((file) => this.#gate.has(file) && files.has(`test/${file}`));
  }
}

/** The files with which a row begins: its tests, or the program of its npm script. */
function entriesOf(row: Row): string[] {
  if ('tests' in row) return matching(row.tests).map((file) => `test/${file}`);
  const scripts: Readonly<Record<string, string>> = manifest.scripts;
  return scripts[row.script.full.replace(/ .*/, '')]?.split(' ') ?? [];
}
