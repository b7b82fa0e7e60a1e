import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeShell, volume } from './node-shell.js';
import { succeeds } from './succeeds.js';

const onHosts = { PGRAFT_POSTGRES_ADDRESS: '192.0.2.1' };

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
  node.wholeNode();
  node.write(`${volume}/pgraft/members`, '1 a 5432\n2 b 5432\n3 c 5432\n');
  node.program('df', "printf ' Avail\\n30000M\\n'");
  node.program('du', "printf '0M\\tpg_wal/\\n'");
});
afterEach(() => {
  node.dispose();
});

/** In MiB, after a start on a machine of 64 GB. */
function started(environment: Readonly<Record<string, string>> = onHosts) {
  const start = `memory_of_machine() { echo 64000; }; mkdir -p "$configuration_dir"; write_sized_settings
    cat "$sized_buffers_file"; measure_wal; echo " $room $(advised_buffers)"`;
  const [buffers, room, advised] =
    succeeds(node.call(start, [], environment))
      .stdout.match(/\d+/g)
      ?.map(Number) ?? [];
  return { buffers, room, advised };
}

const whole = { buffers: 16_000, room: 30_000, advised: 0 };
const small = { buffers: 1_024, room: 10_000, advised: 0 };

describe('a server of hosts', () => {
  it.each([
    ['own', whole],
    ['shared', small],
  ])('that was told %s has %j, and so has its clone', (sizing, expected) => {
    succeeds(node.command(['sizing', sizing]));
    expect(started()).toEqual(expected);
    node.remove(`${volume}/cluster/sizing`);
    expect(started()).toEqual(expected);
  });

  it('keeps its sizes if it was never told, and advises better ones', () => {
    expect(started()).toEqual({ ...small, advised: 16_000 });
    expect(started({})).toEqual(small);
  });

  it("stays small beside its origin, whatever the origin's data say", () => {
    node.write(`${volume}/17/main/pgraft.sizing`, 'own\n');
    succeeds(node.command(['sizing', 'shared']));
    expect(started()).toEqual(small);
  });

  it('takes no more than its memory limit or its huge pages allow', () => {
    succeeds(node.command(['sizing', 'own']));
    expect(started({ ...onHosts, PGRAFT_POSTGRES_SETTINGS: "huge_pages = 'on'" }).buffers).toBe(128);
    node.write('sys/fs/cgroup/memory.max', `${2_048 * 1024 ** 2}\n`);
    expect(started()).toEqual({ ...small, buffers: 512 });
  });

  it('refuses another word', () => {
    expect(node.command(['sizing', 'big']).stderr).toContain('say own or shared');
    expect(node.has(`${volume}/cluster/sizing`)).toBe(false);
  });
});
