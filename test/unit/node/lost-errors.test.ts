/** Bash ignores `set -e` in a condition and in `$(...)`. What writes or decides must fail there too. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeShell, volume } from './node-shell.js';

/** Makes a file whose read ends in an I/O error, even for root. */
const spoil = (variable: string) => `ln -sf /proc/self/mem "$${variable}"`;

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
  node.wholeNode();
});
afterEach(() => {
  node.dispose();
});

describe('a write in a condition', () => {
  it.each([
    ['durable_write "$request_file" x', 'mv'],
    ['durable_write "$request_file" x', 'sync'],
    ['durable_rename "$incarnation_file" "$next_incarnation_file"', 'mv'],
    ['durable_remove "$incarnation_file"', 'rm'],
    ['remove_directory "$raft_dir"', 'rm'],
    ['make_private_directory "$store_dir"', 'mkdir'],
    ['write_checked "$settings_file" x', 'mv'],
  ])('%s ends the process if %s fails', (call, program) => {
    node.program(program, 'exit 1');
    const { status, stdout, stderr } = node.call(`work() { ${call}; echo went on; }; if work; then :; fi`);
    expect([status, stdout, stderr]).toEqual([1, '', expect.stringContaining("look at the volume's disk")]);
  });

  it('that is only atomic keeps the old file on a full disk', () => {
    const full = 'echo old >"$gauges_file"; ln -s /dev/full "$gauges_file.new"';
    expect(node.call(`${full}; atomic_write "$gauges_file" new || cat "$gauges_file"`).stdout).toBe('old\n');
  });
});

it('a file that cannot be read is not an empty one', () => {
  const read = 'read_line "$request_file" || printf failed; echo';
  const files = [':', ': >"$request_file"', 'printf cut >"$request_file"', spoil('request_file')];
  expect(node.call(files.map((make) => `${make}; ${read}`).join('\n')).stdout).toBe('\n\ncut\nfailed\n');
});

describe('the data is refused', () => {
  const refusal = (before: string) => {
    node.write(`${volume}/cluster/system_identifier`, '7710813957713891434\n');
    return node.call(`${before}; echo "$(refusal)"`).stdout;
  };

  it.each(['incarnation_file', 'data_incarnation_file', 'system_identifier_file'])(
    'if its %s cannot be read',
    (file) => {
      expect(refusal(spoil(file))).toContain('cannot be checked');
    },
  );

  it.each([
    ['pg_controldata', 'rm "$data_incarnation_file"'],
    ['pg_controldata', 'rm "$system_identifier_file"'],
    ['pgraft-data', ': >"$rejoin_file"'],
  ])('if %s is killed while it checks (%s)', (program, before) => {
    node.program(program, 'kill -KILL $$');
    expect(refusal(before)).toContain('cannot be checked');
  });
});

it('a finished copy stays if its check is killed', () => {
  const control = `${volume}/17/main.copy/global/pg_control`;
  node.write(control, 'x');
  node.program('pg_controldata', 'kill -KILL $$');
  expect(node.call('primary_system=1 primary_host=host primary_port=1; expect_usable_copy').status).toBe(1);
  expect(node.has(control)).toBe(true);
});

it("a pg_control that cannot be read says nothing of a follower's history", () => {
  node.program('pg_controldata', 'exit 1');
  const { stdout, stderr } = node.call('if is_data_in_history; then echo inside; else echo outside; fi');
  expect([stdout, stderr]).toEqual(['', expect.stringContaining('pg_control cannot be read')]);
});

it.each(['', '[{"backup":['])('the answer "%s" of pgBackRest is not an empty archive', (answer) => {
  node.program('pgbackrest', `echo '${answer}'`);
  const { status, stderr } = node.call('archive_info');
  expect([status, stderr]).toEqual([1, expect.stringContaining('is no JSON')]);
});
