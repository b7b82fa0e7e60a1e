import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeShell, volume } from './node-shell.js';
import { succeeds } from './succeeds.js';

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
  node.wholeNode();
});
afterEach(() => {
  node.dispose();
});

/** Sets the limits that pg_controldata reports. */
function data({ connections = 100, workers = 8, prepared = 0, locks = 64, senders = 20 } = {}): void {
  const lines = [
    'Database system identifier:           7710813957713891434',
    `max_connections setting:              ${connections}`,
    `max_worker_processes setting:         ${workers}`,
    `max_wal_senders setting:              ${senders}`,
    `max_prepared_xacts setting:           ${prepared}`,
    `max_locks_per_xact setting:           ${locks}`,
  ];
  node.program('pg_controldata', `cat <<'END'\n${lines.join('\n')}\nEND`);
}

const limits = (settings: string, before = '') =>
  succeeds(node.call(`${before} limit_settings`, [], { PGRAFT_POSTGRES_SETTINGS: settings })).stdout;

describe('a start in recovery, of a server of which the data asks for more than is configured (R20)', () => {
  it('takes what the data asks for', () => {
    data({ connections: 200 });
    expect(limits("max_connections = '50'\nshared_buffers = '64MB'")).toBe("max_connections = '200'\n");
  });

  it('also where the default is less', () => {
    data({ connections: 200, workers: 16, prepared: 5, locks: 128 });
    expect(limits('')).toBe(
      [
        "max_connections = '200'",
        "max_worker_processes = '16'",
        "max_prepared_transactions = '5'",
        "max_locks_per_transaction = '128'",
        '',
      ].join('\n'),
    );
  });

  it('takes what is configured where that suffices, or is no plain number', () => {
    data();
    expect(limits("max_connections = '100'")).toBe('');
    expect(limits("max_connections = '300'")).toBe('');
    data({ connections: 200 });
    expect(limits("max_connections = '0x40'")).toBe('');
  });

  it('leaves it to PostgreSQL when the control file cannot be read', () => {
    node.program('pg_controldata', 'exit 1');
    expect(limits('')).toBe('');
  });
});

describe('slots and senders', () => {
  const configured = (env: Record<string, string> = {}) =>
    succeeds(
      node.call('{ replication_settings; limit_settings; } | grep -E "^max_(wal_senders|replication_slots)"', [], env),
    )
      .stdout.match(/\d+/g)
      ?.map(Number);

  it('are for the consumers and the servers, but undeclared the senders are those of the released versions', () => {
    data();
    expect(configured()).toEqual([20, 44]);
    expect(configured({ PGRAFT_MAX_CONSUMERS: '50' })).toEqual([74, 74]);
  });

  it('follow data that was written with more', () => {
    data({ senders: 74 });
    expect(configured()).toEqual([20, 74, 74]);
  });

  it('have room for the slots on disk, without which the server would not start', () => {
    data();
    for (const name of ['a', 'b', 'c', 'pgraft_node_2']) node.write(`${volume}/17/main/pg_replslot/${name}/state`, '');
    expect(configured({ PGRAFT_MAX_CONSUMERS: '1' })).toEqual([25, 27]);
  });

  it('have room for the replication origins of restored data', () => {
    data();
    node.write(`${volume}/17/main/pg_logical/replorigin_checkpoint`, 'x'.repeat(8 + 45 * 16));
    expect(configured()).toEqual([20, 45]);
  });
});

describe('pgraft-node lower', () => {
  it('lets the next start take lowered values, and the one after it as every other', () => {
    data({ connections: 200 });
    expect(node.command(['lower'])).toMatchObject({ status: 0 });
    expect(node.has(`${volume}/cluster/lower`)).toBe(true);
    expect(limits("max_connections = '50'", 'take_lower_request >&2;')).toBe('');
    expect(node.has(`${volume}/cluster/lower`)).toBe(false);
    expect(limits("max_connections = '50'", 'take_lower_request >&2;')).toBe("max_connections = '200'\n");
  });

  it('starts PostgreSQL without queries in recovery, that once', () => {
    node.program('postgres', `printf '%s\\n' "$@" >"$PGRAFT_ROOT/postgres.args"`);
    node.write('etc/postgresql/17/main/postgresql.conf', '');
    const started = () => {
      const start = 'take_lower_request; start_postmaster; wait "$postmaster_pid"';
      const { status } = node.call(`exec {volume_lock}</dev/null {data_lock}</dev/null; ${start}`);
      expect(status).toBe(0);
      return node.read('postgres.args');
    };
    node.command(['lower']);
    expect(started()).toContain('hot_standby=off\n');
    expect(started()).toContain('hot_standby=on\n');
  });
});

describe('connections that are kept for a server that rewinds its data', () => {
  it.each([
    ['', '5'],
    ["max_connections = '20'", '2'],
    ["max_connections = '4'", '0'],
    ["max_connections = '20'\nsuperuser_reserved_connections = '18'", '0'],
  ])('leave room for all others: %j', (settings, reserved) => {
    const { stdout } = node.call('reserved_connections', [], { PGRAFT_POSTGRES_SETTINGS: settings });
    expect(stdout).toBe(reserved);
  });
});
