import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { volume } from './node-shell.js';
import { ownSystem, RejoiningNode } from './rejoining-node.js';
import { succeeds } from './succeeds.js';
import { controlFile, megabyte, writeWal } from './wal.js';

vi.setConfig({ testTimeout: 60_000 });

const copy = `${volume}/17/main.copy`;
const history = '2 7 0/3000148 1 2\n';
const end = '0/4000128';
const nextPrimary = { term: 8, node: 3, flush: '0/7000000' };
const forkedAt = (fork: string) => `${history}3 8 ${fork} 2 3\n`;

let node: RejoiningNode;
beforeEach(() => {
  node = new RejoiningNode();
});
afterEach(() => {
  node.dispose();
});

/** The files of a base backup of timeline 2, whose WAL goes up to `end`. */
function writeBackup(directory: string, control = controlFile(megabyte, [2, 0])): void {
  node.write(`${directory}/global/pg_control`, control);
  node.write(`${directory}/pgraft.chain`, history);
  const { files } = writeWal('0/4000028', [{ size: 256 }], { timeline: 2 });
  for (const [name, content] of Object.entries(files)) node.write(`${directory}/pg_wal/${name}`, content);
}

describe('R31: pgraft-data expect-prefix', () => {
  const judge = (primary: string) => {
    node.write('primary.chain', primary);
    return node.call('pgraft-data expect-prefix "$copy_dir" "$PGRAFT_ROOT/primary.chain"');
  };

  it.each([
    ['at its end', forkedAt(end)],
    ['later, twice', `${forkedAt('0/5000000')}4 9 0/6000000 3 1\n`],
  ])("accepts a copy if the primary's history forks %s", (_, primary) => {
    writeBackup(copy);
    expect(judge(primary)).toMatchObject({ status: 0, stdout: `${end}\n` });
  });

  it.each([
    ['ends after the fork', forkedAt('0/4000120'), undefined],
    ['is of an abandoned promotion with the same timeline', '2 8 0/3000148 1 3\n', undefined],
    ['was taken from a standby', forkedAt(end), controlFile(megabyte, [2, 2], end, { state: 5 })],
    ['was taken after a promotion by hand', forkedAt(end), controlFile(megabyte, [3, 0])],
  ])('refuses a copy that %s', (_, primary, control) => {
    writeBackup(copy, control);
    expect(judge(primary)).toMatchObject({ status: 1, stdout: '' });
  });
});

describe('R31: a copy whose source is gone when it ends', () => {
  beforeEach(() => {
    writeBackup('backup');
    node.primary('host2');
    const program = node.read('bin/pg_basebackup').replace(/^#!.*\n/, '');
    node.program(
      'pg_basebackup',
      `${program}\ncp -r "$PGRAFT_ROOT/backup/." "$target"; /usr/bin/rm -f "$PGRAFT_ROOT/primaries/host2"`,
    );
  });

  it('outlasts a start of the old data, and serves the next rejoin', () => {
    node.request('clone');
    succeeds(node.run({ searchMs: 0 }));
    expect(node.started()).toBe('old');

    node.request('clone', { term: '8' });
    node.primary('host3', nextPrimary);
    node.write('primary.chain', forkedAt(end));
    succeeds(node.run());
    expect(node.started()).toBe('new');
    expect(node.ran).toEqual(['pg_basebackup']);
    expect(node.rejoin()).toMatchObject({ state: 'done', term: '0', until: end, end: '0/4000100' });
    expect(node.has(copy)).toBe(false);
  });

  it('outlasts a restart of a reinit, and a primary that does not tell its history', () => {
    node.write(`${volume}/cluster/copy_anew`, 'asked for\n');
    // the step goes on to wait for a primary, and is ended there
    succeeds(
      node.call('find_loss; show_search() { exit; }; reinit_step', [], { PGRAFT_NODE_ID: '1', PGRAFT_NAME: 'primary' }),
    );
    node.primary('host3', nextPrimary);
    node.write('primary.chain', '');
    node.run({ until: 'does not tell its promotion history' });
    node.write('primary.chain', forkedAt(end));
    succeeds(node.run());
    expect(node.started()).toBe('new');
    expect(node.ran).toEqual(['pg_basebackup']);
  });
});

describe('a finished copy beside data that runs', () => {
  beforeEach(() => {
    node.write(`${copy}/pgraft.source`, '7\n');
    node.write(`${copy}/system`, ownSystem);
    writeBackup(copy);
  });

  it('is removed once that data streams, and no sooner', () => {
    node.write('var/run/postgresql/pgraft-node.phase', 'running\n');
    for (const streams of ['f', 't']) {
      node.program('psql', `echo ${streams}`);
      succeeds(node.call('remove_needless_copies', [], { PGRAFT_NODE_ID: '1' }));
      expect(node.has(copy)).toBe(streams === 'f');
    }
  });

  it('outlasts a crash at the beginning of the exchange', () => {
    node.request('clone');
    node.primary('host2');
    const crash = 'read_rejoin; aim_at_primary; exchange_data() { exit 9; }; rejoin_by_clone';
    expect(node.call(crash, [], { PGRAFT_NODE_ID: '1', PGRAFT_NAME: 'primary' }).status).toBe(9);
    expect(node.has(copy)).toBe(true);
  });

  it('is not used by a reinit that is asked for later', () => {
    node.primary('host2');
    node.write(`${volume}/cluster/copy_anew`, 'asked for\n');
    succeeds(node.run());
    expect(node.ran).toEqual(['pg_basebackup']);
  });
});
