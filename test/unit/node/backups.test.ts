import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeShell, volume } from './node-shell.js';
import { succeeds } from './succeeds.js';

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
});
afterEach(() => {
  node.dispose();
});

const store = `${volume}/cluster/backup.d/store.conf`;
const failure = 'var/run/postgresql/pgraft-node.backup';
const list = 'var/run/postgresql/pgraft-node.backups';
const given = ['repo1-path=/var/lib/pgbackrest/one', 'repo1-cipher-pass=secret', 'schedule=02:00', 'waiting=64'];
const tell = (...lines: string[]) => node.command(['backup-settings'], lines.map((line) => `${line}\n`).join(''));

describe('pgraft-node backup-settings', () => {
  it('gives pgBackRest its options, and keeps the rest for itself', () => {
    expect(tell(...given)).toMatchObject({ status: 0, stderr: '' });
    expect(node.read(store)).toBe('[global]\nrepo1-path=/var/lib/pgbackrest/one\nrepo1-cipher-pass=secret\n');
    expect(node.read(`${volume}/cluster/backup.plan`)).toBe('schedule=02:00\nwaiting=64\n');
  });

  it('tells them again to who has lost them, the certificate too', () => {
    const certificate = Buffer.from('-----BEGIN CERTIFICATE-----\nMII\n-----END CERTIFICATE-----\n').toString('base64');
    tell(...given, `certificate=${certificate}`);
    const { stdout } = node.command(['secret', 'backup']);
    expect(stdout).toContain('repo1-cipher-pass=secret\n');
    expect(stdout).toContain(`certificate=${certificate}\n`);
  });

  it.each([
    ['the setting is dropped', given],
    ['backups are turned off', []],
  ])('removes the certificate when %s', (_, lines) => {
    tell(...given, 'certificate=TUlJ');
    expect(tell(...lines).status).toBe(0);
    expect(node.has(`${volume}/cluster/backup.certificate`)).toBe(false);
  });

  it('asks the store about other keys, and not about another retention', () => {
    tell(...given);
    const primaryWithoutStore = (...lines: string[]) =>
      node.call(
        `is_primary() { true; }; open_archive() { fail 'the store is down'; }; printf '%s\\n' "$@" | command_backup_settings`,
        lines,
      );
    expect(primaryWithoutStore(...given, 'repo1-retention-full=3')).toMatchObject({ status: 0, stderr: '' });
    expect(primaryWithoutStore(...given, 'repo1-s3-key=new').stderr).toContain('the store is down');
  });

  it('does not report the backups of a closed archive for the next one', () => {
    tell(...given);
    node.write(list, '[]');
    tell();
    expect(node.has(list)).toBe(false);
  });

  it.each([
    ['forgets', 'another archive', ['repo1-path=/var/lib/pgbackrest/two', 'repo1-cipher-pass=other'], false],
    ['remembers', 'another retention', [...given, 'repo1-retention-full=3'], true],
  ])('%s the backups and the archived segments with %s', (_, __, lines, kept) => {
    const cached = [list, 'var/spool/pgbackrest/archive/pgraft/out/000000020000000000000003.ok'];
    tell(...given);
    for (const file of cached) node.write(file, '');
    expect(tell(...lines).status).toBe(0);
    expect(cached.map((file) => node.has(file))).toEqual([kept, kept]);
  });

  it('archives the last WAL first, but turns backups off even if that fails', () => {
    tell(...given);
    node.program('psql', 'echo t');
    node.program('pgbackrest', `[[ -s "$PGRAFT_ROOT/${store}" ]] && echo "$*" >"$PGRAFT_ROOT/ran"; exit 82`);
    expect(tell().status).toBe(0);
    expect(node.read('ran')).toContain('check');
    expect(node.has(store)).toBe(false);
  });

  it('archives the last WAL to the old store before it moves to another', () => {
    tell(...given);
    node.program('psql', 'echo t');
    node.program('pgbackrest', `[[ "$*" != *check ]] || cp "$PGRAFT_ROOT/${store}" "$PGRAFT_ROOT/used"`);
    expect(tell('repo1-path=/two', 'repo1-cipher-pass=other').status).toBe(0);
    expect(node.read('used')).toContain('repo1-path=/var/lib/pgbackrest/one');
  });

  it('without any turns backups off', () => {
    tell(...given);
    expect(tell()).toMatchObject({ status: 0, stderr: '' });
    expect(node.has(store)).toBe(false);
    expect(node.command(['backups'])).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('no backup settings') as string,
    });
  });

  it.each([
    ['another option', 'log-path=/x', "'log-path' is no backup setting"],
    ['an empty value', 'repo1-path=', "'repo1-path=' is no backup setting"],
    ['a control character', 'repo1-path=a\tb', 'control character'],
  ])('refuses %s, and changes nothing', (_, line, cause) => {
    tell(...given);
    const before = node.read(store);
    expect(tell(line)).toMatchObject({ status: 1, stderr: expect.stringContaining(cause) as string });
    expect(node.read(store)).toBe(before);
  });
});

describe('pgraft-node backup', () => {
  it('clears the failure of a scheduled backup', () => {
    tell(...given);
    node.write(failure, 'the store is away');
    node.program('psql', 'echo t');
    node.program('pgbackrest', 'echo []');
    expect(node.command(['backup']).status).toBe(0);
    expect(node.has(failure)).toBe(false);
  });

  it('keeps leadership from returning to a preferred primary for as long as it runs', () => {
    const isFree = 'flock --nonblock "$PGRAFT_ROOT/dev/shm/pgraft-node.operation" true';
    tell(...given);
    node.program('psql', 'echo t');
    node.program('pgbackrest', `echo []; [[ "$*" != *backup ]] || ! ${isFree}`);
    expect(node.command(['backup'])).toMatchObject({ status: 0 });
    expect(node.call(isFree).status).toBe(0);
  });

  it('names the signal that has ended pgBackRest', () => {
    tell(...given);
    node.program('psql', 'echo t');
    node.program('pgbackrest', 'echo []; [[ "$*" != *backup ]] || kill -KILL $$');
    expect(node.command(['backup']).stderr).toContain('the backup failed: pgBackRest was ended by SIGKILL');
  });

  it.each([
    [['rehearsed', 'newest'], "'newest' is no name of a backup"],
    [['backup', 'daily'], "'daily' is no kind of backup"],
    [['backup', 'full', 'now'], "'now' is no kind of checkpoint"],
    [['backup', 'full', 'spread', 'now'], '3 arguments given instead of 2'],
  ])('refuses %j', (args, cause) => {
    expect(node.command(args)).toMatchObject({ status: 1, stderr: expect.stringContaining(cause) as string });
  });
});

describe('what pgBackRest complains of', () => {
  const problem = (...lines: string[]) => node.call('store_problem "$1"', [lines.join('\n')]).stdout;

  it('is reported in one line, without what it says of itself', () => {
    const error = 'P00  ERROR: [028]: backup and archive info files exist but do not match the database';
    const hint = '                    HINT: is this the correct stanza?';
    expect(problem('P00   INFO: restore command begin 2.55.1', error, hint, 'P00   INFO: aborted')).toBe(
      'backup and archive info files exist but do not match the database HINT: is this the correct stanza?',
    );
  });
});

describe('reading an archive', () => {
  it.each([
    ['list-archive', ''],
    ['restore', 'to=latest\n'],
    ['restore', 'to=name release\n'],
  ])('%s reports a wrong key instead of an empty archive', (command, more) => {
    const status = { code: 99, message: '[FormatError] unable to load info file:\nFormatError: key/value found' };
    node.program('pgbackrest', `echo '${JSON.stringify([{ backup: [], repo: [{ status }] }])}'`);
    const result = node.command([command], `repo1-cipher-pass=wrong\n${more}`);
    expect(result.status).toBe(1);
    expect(result.stderr).toMatch(/cannot be decrypted.*\n$/);
  });

  it('keeps the last list of backups while the store is away, and records why', () => {
    node.write(list, 'the last list');
    node.program('pgbackrest', `echo '[{"backup":[],"status":{"code":99,"message":"no route"}}]'`);
    expect(node.call('cache_backups || echo failed').stdout).toBe('failed\n');
    expect(node.read(list)).toBe('the last list');
    expect(node.read(failure)).toContain('the backups cannot be read: no route');
  });

  it('reports the bytes copied with each new percent', () => {
    const files = ['1.5MB, 99.48%', '8KB, 99.99%', '3B, 100.00%', '0B, 100.00%'];
    node.program(
      'pgbackrest',
      files.map((file) => `echo 'P01 DETAIL: restore file /a (${file}) checksum 1'`).join('\n'),
    );
    expect(node.call('mkdir -p "$restore_dir"; fetch_backup latest').stdout).toBe(
      'copied_bytes=1572864\ncopied=99\ncopied_bytes=1581059\ncopied=100\n',
    );
  });

  it('escapes the name of a restore point', () => {
    node.program('pgbackrest', 'echo "$*" >"$PGRAFT_ROOT/ran"');
    succeeds(node.call('mkdir -p "$restore_dir"; fetch_backup "$1"', ["name Ann's a\\b"]));
    expect(node.read('ran')).toContain("--target=Ann''s a\\\\b ");
  });

  it.each([
    ['time 2026-12-21 18:00:00.9+00', 'there is no backup from before that moment'],
    ['backup 20261220-020000F', 'there is no backup 20261220-020000F'],
    ['yesterday', "'yesterday' is no moment to restore to"],
  ])('refuses to restore to %s before it copies anything', (to, cause) => {
    const stop = Date.parse('2026-12-21T18:00:00Z') / 1000;
    const backup = {
      archive: { start: '000000020000000000000003', stop: '000000020000000000000004' },
      label: '20261221-175950F',
      lsn: { start: '0/C00028', stop: '0/1000050' },
      timestamp: { start: stop - 10, stop },
    };
    node.program('pgbackrest', `[[ "$*" == *info ]] && echo '${JSON.stringify([{ backup: [backup] }])}'`);
    expect(node.command(['restore'], `to=${to}\n`)).toMatchObject({
      status: 1,
      stderr: expect.stringContaining(cause) as string,
    });
  });
});

describe('the checkpoint before a backup', () => {
  it.each([
    ['is made after a promotion', 'echo t', true],
    ['is made when the server does not say whether it is needed', 'return 1', true],
    ['is not made on the timeline of the last one', 'echo f', false],
  ])('%s', (_, answer, isMade) => {
    const server = `local_query() { if [[ "$1" == *CHECKPOINT ]]; then touch "$PGRAFT_ROOT/made"; else ${answer}; fi; }`;
    succeeds(node.call(`${server}; checkpoint_after_promotion`));
    expect(node.has('made')).toBe(isMade);
  });
});
