/** What a change consists of, as git sees it. */
import { UserError } from '../../../scripts/lib/errors.js';
import { run } from '../../support/shell.js';

export interface Change {
  /** The commit at which HEAD left the base. */
  readonly mergeBase: string;
  /** Committed, staged, unstaged and untracked; deleted files, and both names of a renamed one. */
  readonly paths: readonly string[];
}

/** @throws UserError when `base` is no commit, or has no known history in common with HEAD */
export async function changeSince(base: string, root: string): Promise<Change> {
  const isShallow = (await git(root, 'rev-parse', '--is-shallow-repository')).trim() === 'true';
  const deepen = 'this clone is shallow, so get the history: git fetch --unshallow';
  const commit = await find(root, 'rev-parse', '--verify', '--quiet', '--end-of-options', `${base}^{commit}`);
  if (commit === undefined) {
    const fix = isShallow ? deepen : 'name a branch, a tag or a commit, such as origin/main';
    throw new UserError(`the base "${base}" is no commit here; ${fix}`);
  }
  const mergeBase = await find(root, 'merge-base', commit, 'HEAD');
  if (mergeBase === undefined) {
    const fix = isShallow ? deepen : 'name the branch that this one began from';
    throw new UserError(`the base "${base}" and HEAD have no commit in common here; ${fix}`);
  }
  const diff = ['diff', '--name-only', '--no-renames', '-z'];
  const lists = [
    await git(root, ...diff, mergeBase, '--'),
    await git(root, ...diff, '--cached', mergeBase, '--'),
    await git(root, 'ls-files', '-z', '--others', '--exclude-standard'),
  ];
  return { mergeBase, paths: pathsIn(lists.join('')) };
}

/** Every file that is not ignored, tracked or not. One may have been deleted since it was staged. */
export async function filesIn(root: string): Promise<string[]> {
  return pathsIn(await git(root, 'ls-files', '-z', '--cached', '--others', '--exclude-standard'));
}

function pathsIn(list: string): string[] {
  return [...new Set(list.split('\0'))].filter((path) => path !== '').sort();
}

async function git(root: string, ...args: string[]): Promise<string> {
  const { status, stdout, stderr } = await run('git', args, { cwd: root });
  if (status !== 0) throw new UserError(`git ${args.join(' ')} failed: ${stderr.trim()}`);
  return stdout;
}

/** For the commands whose status 1 says that there is no such commit. */
async function find(root: string, ...args: string[]): Promise<string | undefined> {
  const { status, stdout, stderr } = await run('git', args, { cwd: root });
  if (status > 1) throw new UserError(`git ${args.join(' ')} failed: ${stderr.trim()}`);
  return status === 0 ? stdout.trim() : undefined;
}
