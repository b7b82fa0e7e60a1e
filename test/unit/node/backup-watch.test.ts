import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeShell } from './node-shell.js';

const segment = '000000020000000000000003';
const listed = `echo ${segment}-${'a'.repeat(40)}.lz4`;

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
});
afterEach(() => {
  node.dispose();
});

/** The backup is silent after its first check, until the file `done` exists. @param list bash; `$n` counts its calls */
function backUp(list: string) {
  node.program(
    'pgbackrest',
    `cd "$PGRAFT_ROOT"
     case "$*" in
       *backup) echo 'P00   INFO: check archive for prior segment ${segment}'; until [[ -e done ]]; do sleep 0.05; done ;;
       *info) echo '[{"archive":[{"id":"17-1"}]}]' ;;
       *) echo >>listings; n=$(wc -l <listings); ${list} ;;
     esac`,
  );
  return node.call('archive_patience=0.1; output="$(run_backup)" || fail "$(store_problem "$output")"');
}

describe('a backup that is silent after it has waited for its WAL', () => {
  it('goes on if a listing fails, and a later one has that WAL', () => {
    expect(backUp(`((n > 2)) || exit 49; ${listed}; touch done`)).toMatchObject({ status: 0, stderr: '' });
  });

  it.each([
    ['a listing lacks that WAL', 'true', `the archive lacks WAL up to segment ${segment}`],
    ['no listing works', 'exit 49', 'could not be listed in 5 attempts'],
  ])('is ended if %s', (_, list, problem) => {
    expect(backUp(list)).toMatchObject({ status: 1, stderr: expect.stringContaining(problem) as string });
  });
});

describe('an incremental backup that pgBackRest refuses', () => {
  function kindsTriedAfter(status: number) {
    node.program('pgbackrest', `echo "$*" >>"$PGRAFT_ROOT/tried"; [[ "$*" == *--type=full* ]] || exit ${status}`);
    const idle = 'open_archive checkpoint_after_promotion refresh_archive keep_recovery_files';
    const ended = node.call(
      `for step in ${idle}; do eval "$step() { :; }"; done; needs_full_backup() { false; }; take_backup incr fast`,
    );
    return [ended.status, node.read('tried').match(/(?<=--type=)\w+/g)];
  }

  it('is followed by a full one if the store lists a later backup that does not exist', () => {
    expect(kindsTriedAfter(106)).toEqual([0, ['incr', 'full']]);
  });

  it('just fails for any other reason', () => {
    expect(kindsTriedAfter(49)).toEqual([1, ['incr']]);
  });
});
