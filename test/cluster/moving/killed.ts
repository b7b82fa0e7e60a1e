/** An import that gets SIGKILL, and the command that comes next. */
import { describe, expect } from 'vitest';
import type { Ended } from '../../support/shell.js';
import { small } from './databases.js';
import type { Move } from './move.js';
import type { Site } from './site.js';

type Kill = (move: Move, flags: readonly string[]) => Promise<Ended>;

const kill = (pid: number) => process.kill(-pid, 'SIGKILL');

const atLockOut: Kill = async (move, flags) => move.when(flags, (await move.session('shop')).ended, kill);

const inCopy: Kill = async (move, flags) => move.held(flags, async (pid) => Promise.resolve(kill(pid)));

const afterCommit: Kill = async (move, flags) => {
  const idOfDatabase = `select oid from pg_database where datname = '${move.database}'`;
  const empty = await move.inNew(idOfDatabase);
  return move.when(flags, move.site.until(`(${idOfDatabase}) <> ${empty}`), kill);
};

async function killed(move: Move, at: Kill, ...flags: string[]): Promise<void> {
  const { status, output } = await at(move, flags);
  expect(status, output).toBe(128);
}

export function kills(site: Site): void {
  describe('a killed dump', () => {
    site.it('is abandoned after the lock-out, and during the copy', 15, 'dump_abandoned', async (move) => {
      await move.asOldOwner(small);
      const expectUnchanged = await move.remember();
      for (const moment of [atLockOut, inCopy]) {
        await killed(move, moment);
        await move.expectLockedOut();
        await move.import('--abandon');
        await expectUnchanged();
      }
    });

    site.it('is repeated after the copy has begun, and after its commit', 17, 'dump_repeated', async (move) => {
      await move.asOldOwner(small);
      await killed(move, inCopy);
      await killed(move, afterCommit);
      // the applications may be writing to the new database by now, so the repetition must not copy again
      await move.inNew("insert into visits values ('after the commit', 1)");
      await move.import();
      expect(await move.inNew("delete from visits where page = 'after the commit' returning hits")).toBe('1');
      await move.expectMoved();
    });
  });

  describe('a killed subscription', () => {
    site.it('is abandoned during the first copy, and during the cut-over', 17, 'follow_abandoned', async (move) => {
      await move.asOldOwner(small);
      const expectUnchanged = await move.remember();
      await killed(move, inCopy, '--subscribe');
      await move.import('--abandon');
      await expectUnchanged();

      await move.import('--subscribe');
      await killed(move, atLockOut, '--cut-over');
      await move.import('--abandon');
      await expectUnchanged();
    });

    site.it('is repeated at each step, and not reopened after its commit', 15, 'follow_repeated', async (move) => {
      await move.asOldOwner(small);
      await killed(move, inCopy, '--subscribe');
      await move.asOldOwner('insert into orders default values; update visits set hits = 1');
      await move.import('--subscribe');
      await killed(move, atLockOut, '--cut-over');
      await killed(move, afterCommit, '--cut-over');
      expect(await move.failingImport('--abandon')).toContain('cannot be abandoned');
      await move.expectLockedOut();
      await move.import('--cut-over');
      await move.expectMoved();
    });
  });
}
