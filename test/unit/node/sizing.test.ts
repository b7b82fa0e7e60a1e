import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeShell, volume } from './node-shell.js';
import { succeeds } from './succeeds.js';

const megabyte = 1024 ** 2;
const walFile = 'etc/postgresql/17/main/sized-wal.conf';

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
  node.wholeNode();
});
afterEach(() => {
  node.dispose();
});

/** Megabytes by name. */
const sizesIn = (conf: string): Record<string, number> =>
  Object.fromEntries([...conf.matchAll(/^(\w+) = '(\d+)MB'$/gm)].map(([, name = '', size]) => [name, Number(size)]));

function members(count: number): void {
  const lines = Array.from({ length: count }, (_, index) => `${index + 1} host${index} 5432\n`);
  node.write(`${volume}/pgraft/members`, lines.join(''));
}

describe('shared_buffers', () => {
  const buffers = (machine: number, settings = '') => {
    const call = `memory_of_machine() { echo ${machine}; }; sized_buffers`;
    return sizesIn(succeeds(node.call(call, [], { PGRAFT_POSTGRES_SETTINGS: settings })).stdout)['shared_buffers'];
  };

  it.each([
    ['memory.max', 256, 64],
    ['memory.max', 8192, 2048],
    ['memory/memory.limit_in_bytes', 1024, 256],
  ])('is a quarter of the limit in %s: %d MiB', (file, limit, expected) => {
    members(3);
    node.write(`sys/fs/cgroup/${file}`, `${limit * megabyte}\n`);
    expect(buffers(24_000)).toBe(expected);
  });

  it("of all servers stay within half of the machine's memory, whatever their limits add up to", () => {
    members(9);
    node.write('sys/fs/cgroup/memory.max', `${16_384 * megabyte}\n`);
    expect(buffers(18_000)).toBe(1_000);
  });

  it.each([
    [1_000, 128],
    [6_000, 500],
    [64_000, 1_024],
  ])('without a limit follows a machine of %d MiB, within bounds', (machine, expected) => {
    members(3);
    node.write('sys/fs/cgroup/memory.max', 'max\n');
    node.write('sys/fs/cgroup/memory/memory.limit_in_bytes', '9223372036854771712\n');
    expect(buffers(machine)).toBe(expected);
  });

  it('counts the declared servers at the first start', () => {
    node.write(`${volume}/cluster/initial_cluster`, 'a=a:7001,b=b:7002,c=c:7003,d=d:7004,e=e:7005\n');
    expect(buffers(6_000)).toBe(300);
  });

  it('does not outgrow huge pages that the server cannot start without', () => {
    expect(buffers(64_000, "huge_pages = 'try'")).toBe(1_024);
    expect(buffers(64_000, "huge_pages = 'on'")).toBe(128);
    node.write(`${volume}/17/main/postgresql.auto.conf`, "huge_pages = 'true'\n");
    expect(buffers(64_000)).toBe(128);
  });
});

describe('the WAL limits', () => {
  function disk(free: number, wal = 0): void {
    node.program('df', `printf ' Avail\\n%sM\\n' ${free}`);
    node.program('du', `printf '%sM\\t/17/main/pg_wal/\\n' ${wal}`);
  }
  const atStart = () => {
    succeeds(node.call('mkdir -p "$configuration_dir"; write_sized_settings'));
    return sizesIn(node.read(walFile));
  };
  /** @returns the signals that PostgreSQL got */
  const update = () =>
    succeeds(node.call('signal_postmaster() { echo "$1"; }; set_phase running; update_wal_limits')).stdout;

  it.each([
    [500, 3, [64, 64, 32, 256]],
    [30_000, 3, [1_024, 1_024, 64, 4_096]],
    [30_000, 9, [256, 256, 32, 1_024]],
    [1_000_000, 3, [2_048, 2_048, 128, 131_072]],
  ])('follow %d MiB that %d servers share', (free, servers, [max, keep, min, slot]) => {
    members(servers);
    disk(free);
    expect(atStart()).toEqual({
      max_wal_size: max,
      wal_keep_size: keep,
      min_wal_size: min,
      max_slot_wal_keep_size: slot,
    });
  });

  it('are reloaded when the members or the free space change, and not as WAL grows', () => {
    members(3);
    disk(30_000);
    atStart();
    disk(30_000 - 3 * 4_000, 4_000);
    expect(update()).toBe('');
    members(5);
    expect(update()).toBe('HUP\n');
    expect(sizesIn(node.read(walFile))).toMatchObject({ max_wal_size: 512 });
    disk(1_000, 100);
    expect(update()).toBe('HUP\n');
    expect(sizesIn(node.read(walFile))).toMatchObject({ max_wal_size: 64 });
  });

  it.each([
    ['10', 4_000, 128, true],
    ['200', 4_000, 256, false],
    ['1200', 4_000, 2_048, false],
    ['', 4_000, 2_048, false],
    ['10', 256, 2_048, false],
  ])('with "%s" MiB needed and %d in pg_wal keep %d', (needed, wal, keep, removes) => {
    disk(1_000_000, wal);
    node.program('psql', `echo ${needed}`);
    expect(atStart()).toMatchObject({ wal_keep_size: 2_048 });
    update();
    expect(sizesIn(node.read(walFile))).toMatchObject({ wal_keep_size: keep });
    expect(node.read(walFile).includes("wal_recycle = 'off'")).toBe(removes);
  });

  it('let a standby with backups keep a WAL queue that fills most of its room, until it is a settled primary', () => {
    const signal = `${volume}/17/main/standby.signal`;
    const kept = () => sizesIn(node.read(walFile))['max_slot_wal_keep_size'];
    disk(30_000);
    node.write(signal, '');
    expect(atStart()).toMatchObject({ max_slot_wal_keep_size: 8_192 });
    node.write(`${volume}/cluster/backup.d/store.conf`, '[global]\n');
    expect(atStart()).toMatchObject({ max_slot_wal_keep_size: 24_576, max_wal_size: 2_048 });
    node.remove(signal);
    const after = ['echo f', 'exit 2', 'echo t', 'exit 2'].map((answer) => {
      node.program('psql', answer);
      update();
      return kept();
    });
    expect(after).toEqual([24_576, 24_576, 8_192, 8_192]);
  });

  it('stay as they are while the disk cannot be asked', () => {
    disk(30_000);
    const before = atStart();
    node.program('df', 'exit 1');
    expect(update()).toBe('');
    expect(sizesIn(node.read(walFile))).toEqual(before);
  });
});
