import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  reloadableLines,
  declaredLimits,
  needsRestart,
  ownedPostgresSetting,
  ownedSettings,
  postgresConfLines,
  refusedValue,
  splitPostgresSettings,
} from '../../../cluster/settings/postgres.js';

/** What the first group of `pattern` finds in a file of this project. */
function namesIn(file: string, pattern: RegExp): string[] {
  const text = readFileSync(join(import.meta.dirname, '..', '..', '..', file), 'utf8');
  return [...text.matchAll(pattern)].flatMap(([, name]) => name ?? []);
}

describe('PostgreSQL settings', () => {
  it('are written sorted and quoted, so that their order makes no difference', () => {
    expect(postgresConfLines({ work_mem: '8MB', log_line_prefix: "it's \\ %m " })).toBe(
      "log_line_prefix = 'it''s \\\\ %m '\nwork_mem = '8MB'",
    );
    expect(postgresConfLines({})).toBe('');
  });

  it('come back as they were when read as postgresql.conf reads them', () => {
    fc.assert(
      fc.property(fc.string(), (value) => {
        const quoted = postgresConfLines({ name: value }).slice("name = '".length, -1);
        expect(quoted.replaceAll("''", "'").replaceAll('\\\\', '\\')).toBe(value);
        expect(quoted.replaceAll("''", '')).not.toContain("'");
      }),
    );
  });

  it.each([
    ...[
      'port',
      'primary_conninfo',
      'restore_command',
      'shared_preload_libraries',
      'synchronous_standby_names',
      'recovery_target_xid',
      'fsync',
      'wal_receiver_status_interval',
    ],
    ...['include', 'include_dir', 'include_if_exists', 'pgraft.node_id', 'pgraft.key_file', 'pgraft.of_tomorrow'],
  ])('%s belongs to the cluster', (name) => {
    expect(ownedPostgresSetting(name)).toBeTypeOf('string');
  });

  it('that are refused name the setting to use instead', () => {
    expect(ownedPostgresSetting('port')).toBe('you choose the port for clients with the setting postgresPort');
    expect(ownedPostgresSetting('shared_preload_libraries')).toContain('with the setting preloadLibraries');
  });

  it('of the extension are all decided: four are the user’s, the others belong to the cluster', () => {
    const defined = namesIn('images/server/pgraft/server/settings.c', /"(pgraft\.[a-z_]+)",\s+"/g);
    expect(defined.length).toBeGreaterThan(10);
    expect(defined.filter((name) => ownedPostgresSetting(name) === undefined).sort()).toEqual([
      'pgraft.election_timeout',
      'pgraft.heartbeat_interval',
      'pgraft.replay_target',
      'pgraft.snapshot_threshold',
      'pgraft.trailing_entries',
    ]);
  });

  it('that a node writes for itself are all decided: these are mere defaults, the others belong to the cluster', () => {
    const written = namesIn('images/server/node/postgres/configuration.sh', /^ +setting ([a-z_.]+) /gm);
    expect(written.length).toBeGreaterThan(30);
    expect([...new Set(written)].filter((name) => ownedPostgresSetting(name) === undefined).sort()).toEqual([
      'archive_command',
      'archive_mode',
      'compute_query_id',
      'default_text_search_config',
      'hot_standby_feedback',
      'io_method',
      'jit',
      'log_line_prefix',
      'log_lock_waits',
      'log_temp_files',
      'log_timezone',
      'max_standby_archive_delay',
      'max_standby_streaming_delay',
      'max_worker_processes',
      'recovery_init_sync_method',
      'reserved_connections',
      'timezone',
      'wal_level',
      'wal_receiver_timeout',
      'wal_retrieve_retry_interval',
      'wal_sender_timeout',
    ]);
  });

  it('that follow the memory and the disk are all mere defaults', () => {
    const sized = ['sizing', 'kept-wal'].flatMap((file) =>
      namesIn(`images/server/node/postgres/${file}.sh`, /(?:^|\|\|) +setting ([a-z_.]+) /gm),
    );
    expect(sized).toHaveLength(6);
    expect(ownedSettings.filter(({ name }) => sized.includes(name))).toEqual([]);
  });

  it.each(['work_mem', 'max_connections', 'pgraft.election_timeout', 'constructor'])('%s is the user’s', (name) => {
    expect(ownedPostgresSetting(name)).toBeUndefined();
  });

  it('that a reload can take have one more where there are backups, unless the user has chosen another value', () => {
    expect(reloadableLines({ postgresSettings: { work_mem: '8MB', shared_buffers: '1GB' } })).toBe("work_mem = '8MB'");
    expect(reloadableLines({ postgresSettings: {}, backup: {} })).toBe("archive_timeout = '1min'");
    const own = { postgresSettings: { archive_timeout: '10s' }, backup: {} };
    expect(reloadableLines(own)).toBe("archive_timeout = '10s'");
    expect(reloadableLines({ postgresSettings: { archive_library: 'basic_archive' } })).toBe(
      "archive_command = ''\narchive_library = 'basic_archive'",
    );
  });

  it.each(['wal_sender_timeout', 'wal_receiver_timeout'])('%s can be raised, but not lowered or turned off', (name) => {
    for (const value of ['10s', '10000', '1.5 min', '1h']) expect(refusedValue(name, value)).toBeUndefined();
    for (const value of ['9s', '60', '0', '-1', 'long', '20 years'])
      expect(refusedValue(name, value)).toContain('choose 10s or more');
  });

  it('wal_level is replica or logical', () => {
    expect(refusedValue('wal_level', 'Logical')).toBeUndefined();
    expect(refusedValue('wal_level', 'minimal')).toContain('choose replica or logical');
    expect(refusedValue('work_mem', 'minimal')).toBeUndefined();
  });

  it.each([
    'shared_buffers',
    'max_connections',
    'wal_level',
    'wal_buffers',
    'huge_pages',
    'pgraft.election_timeout',
    'pg_stat_statements.max',
    'cron.database_name',
  ])('%s needs a restart', (name) => {
    expect(needsRestart(name)).toBe(true);
  });

  it.each([
    'work_mem',
    'log_min_duration_statement',
    'max_wal_size',
    'log_connections',
    'jit',
    'auto_explain.log_analyze',
    'pg_stat_statements.track',
    'pgraft.replay_target',
  ])('%s is taken by a reload', (name) => {
    expect(needsRestart(name)).toBe(false);
  });

  it('are split into what needs a restart and what a reload can take, none lost', () => {
    const settings = { work_mem: '8MB', shared_buffers: '64MB', 'pgraft.trailing_entries': '9', jit: 'on' };
    expect(splitPostgresSettings(settings)).toEqual({
      restart: { shared_buffers: '64MB', 'pgraft.trailing_entries': '9' },
      reloadable: { work_mem: '8MB', jit: 'on' },
    });
  });

  it('of which a standby must have at least the primary’s all need a restart', () => {
    expect(declaredLimits({ max_connections: '50', work_mem: '8MB' })).toEqual({ max_connections: '50' });
    expect(Object.keys(declaredLimits({ max_locks_per_transaction: '1' })).every(needsRestart)).toBe(true);
  });
});
