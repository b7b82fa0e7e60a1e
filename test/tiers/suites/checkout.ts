/** Whether what the tests read is a commit, and has stayed that commit. */
import { lstatSync } from 'node:fs';
import { join } from 'node:path';
import { UserError } from '../../../scripts/lib/errors.js';
import { changeSince, filesIn } from '../changed/git.js';

export class Checkout {
  private constructor(
    private readonly root: string,
    readonly commit: string,
    private readonly times: ReadonlyMap<string, number | undefined>,
  ) {}

  /** @throws UserError when the working tree differs from HEAD */
  static async open(root: string): Promise<Checkout> {
    const times = new Map((await filesIn(root)).map((file) => [file, timeOf(join(root, file))]));
    const { mergeBase: commit, paths } = await changeSince('HEAD', root);
    if (paths.length > 0) {
      throw new UserError(`a suite's result belongs to a commit; commit or remove the changes of ${paths.join(', ')}`);
    }
    return new Checkout(root, commit, times);
  }

  /** What has changed since open(). The files' times also show an edit that was taken back, such as a stash. */
  async changes(): Promise<string[]> {
    const { mergeBase: commit, paths } = await changeSince('HEAD', this.root);
    const written = [...this.times].flatMap(([file, time]) => (timeOf(join(this.root, file)) === time ? [] : file));
    return [...new Set([...(commit === this.commit ? [] : ['HEAD']), ...paths, ...written])];
  }
}

function timeOf(path: string): number | undefined {
  return lstatSync(path, { throwIfNoEntry: false })?.mtimeMs;
}
