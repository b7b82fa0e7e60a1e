import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeShell } from './node-shell.js';
import { succeeds } from './succeeds.js';

/** So large that eight fill the room for fetching ahead. */
const bytes = 16 * 1024 * 1024;
const hex = (number: number) => number.toString(16).toUpperCase().padStart(8, '0');
const segment = (timeline: number, number: number) => `${hex(timeline)}${hex(0)}${hex(number)}`;

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
  // A store with every segment, each only its first page's address. A file in `wrong` has another's.
  node.program(
    'pgbackrest',
    `name="\${*: -2:1}"
     number=$((16#\${name:16}))
     [[ ! -e "$PGRAFT_ROOT/wrong/$name" ]] || number=0
     printf "12345678\\0\\0\\0\\x$(printf %02x $number)\\0\\0\\0\\0" >"\${*: -1}"
     echo "$name" >>"$PGRAFT_ROOT/asked"`,
  );
  node.program('pgraft-node', `exec bash '${node.call('echo -n "$node_library"').stdout}/pgraft-node' "$@"`);
});
afterEach(() => {
  node.dispose();
});

/** Timeline 2 ends inside segment 3, and so does 3; 4 ends where segment 6 begins. */
function replay(steps: string): string[] {
  const { stdout } = succeeds(
    node.call(`
      keep_timeline 00000005
      printf '%s\\n' '00000002 ${3 * bytes + 100}' '00000003 ${3 * bytes + 200}' '00000004 ${6 * bytes}' >"$replay_dir/ends"
      mkdir -p "$new_data_dir"; cd "$new_data_dir"
      begin_replay
      newest_segment=${segment(5, 40)}
      want() { local command; command="$(replay_command)"; command="\${command//%f/$1}"; sh -c "\${command//%p/got}"; }
      arrived() { local name; for name; do until [[ -e $ahead_name/$name ]]; do tick; done; done; }
      start_fetching_ahead
      trap stop_fetching_ahead EXIT
      ${steps}`),
  );
  return stdout.trim().split('\n');
}

describe('the replay of a restore', () => {
  it('fetches along the history, each segment once, and no more than its room', () => {
    const ahead = [segment(2, 2), ...[3, 4, 5].map((n) => segment(4, n)), ...[6, 7, 8, 9].map((n) => segment(5, n))];
    const fetched = replay(`want ${segment(2, 1)}; arrived ${ahead.join(' ')}
      want ${segment(2, 2)}; arrived ${segment(5, 10)}
      stop_fetching_ahead; [[ ! -e $ahead_name ]]; cat "$replay_dir/fetched"`);
    expect(fetched).toEqual([segment(2, 1), segment(2, 2)]);
    expect(node.read('asked').trim().split('\n').sort()).toEqual([segment(2, 1), ...ahead, segment(5, 10)]);
  });

  it('blames a wrong segment only when PostgreSQL asks for it, and never delivers it later', () => {
    const wrong = segment(5, 9);
    node.write(`wrong/${wrong}`, '');
    const lines = replay(`want ${segment(5, 8)}; arrived ${segment(5, 10)}; wc -l <"$replay_dir/refused"
      want ${wrong} || cat "$replay_dir/refused"
      arrived ${segment(5, 17)}; rm "$PGRAFT_ROOT/wrong/${wrong}"
      want ${segment(5, 7)}; arrived ${segment(5, 8)}
      want ${wrong} || echo refused`);
    expect(lines).toEqual(['0', `${wrong} has the content of another segment`, 'refused']);
  });
});
