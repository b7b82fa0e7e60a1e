/**
 * A node whose role worker has asked for a rejoin. Fake PostgreSQL programs keep one file `rows` in the data directory:
 * `old` is this server's forked data, `new` the primary's; a directory with a file `half` is not whole.
 */
import { expect } from 'vitest';
import { NodeShell, type Result, volume } from './node-shell.js';
import { controlFile, megabyte } from './wal.js';

export const data = `${volume}/17/main`;
export const rejoinFile = `${volume}/pgraft/rejoin`;
export const ownCheckpointFile = `${volume}/pgraft/own_checkpoint`;
export const incarnation = 'f'.repeat(32);
export const ownSystem = '7710813957713891434';

const environment = {
  PGRAFT_NODE_ID: '1',
  PGRAFT_NAME: 'primary',
  PGRAFT_LISTEN_ADDRESS: '0.0.0.0:7001',
  PGRAFT_ADVERTISE_ADDRESS: 'pgraft-primary:7001',
};

/** Each call counts as a step. Everything is killed before step `CRASH_AT`. */
const step = `
step() {
  local count
  read -r count <"$PGRAFT_ROOT/steps"
  count=$((count + 1))
  echo "$count" 1<>"$PGRAFT_ROOT/steps" # ext4 would flush a file that was truncated
  [[ "$count" != "$CRASH_AT" ]] || kill -KILL 0
}`;

/** Runs the main loop in its own process group until PostgreSQL starts or the message matches `$1`; prints that. */
const loop = `
open_idle_pipe # removes a file, which is no step of the loop
${step}
# functions, because a fake program costs the start of a shell; a kill loses nothing that sync would save
rm() { step; command rm "$@"; }
mv() { step; command mv "$@"; }
pgraft-data() { step; command pgraft-data "$@"; }
sync() { step; local path; for path; do [[ -e "$path" ]] || return; done; }
awaited="$1"
is_awaited() {
  local noted=()
  [[ -n "$awaited" && -f "$phase_file" ]] && mapfile -t noted <"$phase_file" && [[ "\${noted[1]:-}" =~ $awaited ]]
}
# a retry comes at once, but the awaited message stays until it is seen
pause_for() { tick 0.01; while is_awaited; do tick; done; }
echo 0 >"$PGRAFT_ROOT/steps"
exec {volume_lock}<"$volume_dir"
: >>"$log_file"
set -m
while [[ ! -s "$PGRAFT_ROOT/started" ]]; do run_iteration; done >"$PGRAFT_ROOT/turns" 2>&1 &
turning=$!
trap 'kill -KILL -- "-$turning" 2>/dev/null || true' EXIT
until is_awaited || ! is_alive "$turning"; do tick; done
kill -KILL -- "-$turning" 2>/dev/null || true
recorded_message
status=0
wait "$turning" 2>/dev/null || status=$?
cat "$PGRAFT_ROOT/turns" >&2
[[ -n "$1" ]] || exit "$status"`;

export class RejoiningNode extends NodeShell {
  constructor() {
    super();
    this.wholeNode(incarnation);
    this.write(`${data}/rows`, 'old\n');
    this.write(`${data}/standby.signal`, '');
    this.write(`${data}/state`, 'in archive recovery');
    this.write(`${data}/system`, ownSystem);
    this.write(`${volume}/cluster/system_identifier`, `${ownSystem}\n`);
    this.write(`${volume}/pgraft/members`, '1 host1 5432\n2 host2 5432\n3 host3 5433\n');
    this.write(`${data}/pg_wal/000000010000000000000004`, 'of the fork');
    this.write('primary.chain', '2 1 0/3000148 1 1\n4 7 0/4000000 2 2\n');
    this.write('copied/global/pg_control', controlFile(16 * megabyte, [1, 2]));
    this.write('copied/pgraft.chain', '2 1 0/4000100 1 2\n');
    this.write('copied/pg_wal/00000002.history', '1\t0/4000100\tno reason\n');
    this.write('copied/pg_wal/000000020000000000000004', 'of the primary');
    this.label('0/4000028', '0/4000060');
    this.write('rewind.fork', '0/4000100');
    this.write('recovered.to', '0/4000100');
    this.write('minimum', '0/0');
    this.write(ownCheckpointFile, '3 0/4000060\n');
    this.write('checkpoint', '0/4000060');
    this.write('rewind.checkpoint', '0/4000060 on timeline 3');
    this.write('steps', '0');
    this.provision();
    this.#programs();
  }

  /** What the role worker writes. */
  request(how: 'rewind' | 'clone', more: Readonly<Record<string, string>> = {}): void {
    const wanted = {
      state: 'requested',
      data: 'whole',
      node: '2',
      host: 'host2',
      port: '5432',
      term: '7',
      until: '0/5000000',
    };
    const fields = { how, ...wanted, end: '0/4000100', ...more };
    const lines = Object.entries(fields).map(([key, value]) => `${key} ${value}\n`);
    this.write(rejoinFile, `${lines.join('')}link 2 1 0/3000148 1 1\nlink 3 6 0/4000000 2 1\n`);
  }

  /** What pgraft/rejoin says now; empty without the file. */
  rejoin(): Record<string, string> {
    if (!this.has(rejoinFile)) return {};
    const lines = this.read(rejoinFile).trimEnd().split('\n');
    return Object.fromEntries(
      lines.map((line) => [line.slice(0, line.indexOf(' ')), line.slice(line.indexOf(' ') + 1)]),
    );
  }

  /** This host answers as the confirmed primary. */
  primary(host: string, { term = 7, node = 2, system = ownSystem, flush = '0/6000000' } = {}): void {
    this.write(`primaries/${host}`, `${term} ${node} ${system} ${flush}\n`);
  }

  /** What pg_rewind leaves: where replay begins, and the checkpoint's record. */
  label(start: string, checkpoint: string): void {
    this.write(
      'copied/backup_label',
      `START WAL LOCATION: ${start} (file 1)\nCHECKPOINT LOCATION: ${checkpoint}\nBACKUP METHOD: pg_rewind\n`,
    );
  }

  noPrimary(): void {
    this.#forget('primaries');
  }

  /** Runs the loop until PostgreSQL starts or the message matches. `crashAt` kills everything before that step. */
  run({ until = '', crashAt = 0, searchMs = 10_000 } = {}): Result {
    for (const path of ['started', 'var/run/postgresql/pgraft-node.phase']) this.#forget(path);
    const statements = `primary_search_ms=${searchMs}\n${loop}`;
    return this.call(statements, [until], { ...environment, CRASH_AT: String(crashAt) });
  }

  /** Runs the main loop and expects success. */
  turn(options: Parameters<RejoiningNode['run']>[0] = {}): string {
    const { status, stdout, stderr } = this.run(options);
    expect(status, stderr).toBe(0);
    return stdout.trim();
  }

  /** The new data is in place, as a standby of the same incarnation, and nothing else is left. */
  expectRejoined(): void {
    expect(this.started()).toBe('new');
    expect(this.rejoin()).toMatchObject({ state: 'done', end: '0/4000100' });
    expect(this.read(`${data}/pgraft.incarnation`)).toBe(`${incarnation}\n`);
    for (const left of ['main.old', 'main.new', 'main.wal']) expect(this.has(`${volume}/17/${left}`), left).toBe(false);
  }

  /** The rows that PostgreSQL started with, and `half` for unfinished data. Undefined if it did not start. */
  started(): string | undefined {
    const rows = this.has('started') ? this.read('started').trim() : '';
    // it may have been killed before it wrote this
    return rows === '' ? undefined : rows;
  }

  /** What ran: pg_rewind, pg_basebackup, recovery. */
  get ran(): string[] {
    return this.has('ran') ? this.read('ran').trim().split('\n') : [];
  }

  #forget(path: string): void {
    if (this.has(path)) this.remove(path);
  }

  /** They read by `$(<file)`, because most of a run's time is the start of processes. */
  #programs(): void {
    this.program(
      'psql',
      `if [[ "$*" == *pgraft.chain* ]]; then echo "$(<"$PGRAFT_ROOT/primary.chain")"; exit; fi
       [[ "$*" =~ host=\\'([^\\']+)\\' ]] && answer="$PGRAFT_ROOT/primaries/\${BASH_REMATCH[1]}" &&
         [[ -e "$answer" ]] && echo "$(<"$answer")"`,
    );
    this.program(
      'pg_controldata',
      `echo "Database system identifier:           $(<"$1/system")"
       echo "Database cluster state:               $(<"$1/state")"
       echo "Latest checkpoint location:           $(<"$PGRAFT_ROOT/checkpoint")"
       echo "Latest checkpoint's TimeLineID:       3"
       echo "Minimum recovery ending location:     $(<"$PGRAFT_ROOT/minimum")"`,
    );
    this.program('postgres', this.#postgres());
    this.program('pg_rewind', this.#rewind());
    this.program('pg_basebackup', this.#basebackup());
  }

  #postgres(): string {
    return `${step}
      if [[ "$1" == --single ]]; then
        until [[ "$1" == -D ]]; do shift; done
        echo recovery >>"$PGRAFT_ROOT/ran"
        [[ ! -e "$2/standby.signal" ]] || { echo 'FATAL: standby mode is not supported by single-user servers'; exit 1; }
        step
        printf 'shut down' >"$2/state"
        echo "1: redo_lsn = \\"$(<"$PGRAFT_ROOT/recovered.to")\\" (typeid = 3220)"
        [[ ! -e "$PGRAFT_ROOT/after.recovery" ]] || cp "$PGRAFT_ROOT/after.recovery" "$PGRAFT_ROOT/primaries/host2"
      else
        [[ -e "$2/standby.signal" ]] || echo primary >>"$PGRAFT_ROOT/started"
        cat "$2/rows" "$2/half" >>"$PGRAFT_ROOT/started" 2>/dev/null
        exit 0 # after status 1, the entry point searches the log for a second
      fi`;
  }

  #rewind(): string {
    return `${step}
      echo pg_rewind >>"$PGRAFT_ROOT/ran"
      target="$2"
      [[ ! -e "$PGRAFT_ROOT/rewind.says" ]] || { cat "$PGRAFT_ROOT/rewind.says"; exit "$(<"$PGRAFT_ROOT/rewind.status")"; }
      step
      echo "pg_rewind: servers diverged at WAL location $(<"$PGRAFT_ROOT/rewind.fork") on timeline 1"
      echo "pg_rewind: rewinding from last common checkpoint at $(<"$PGRAFT_ROOT/rewind.checkpoint")"
      echo half >"$target/half"
      step
      echo 00000000000000000000000000000002 >"$target/pgraft.incarnation"
      /usr/bin/rm -f "$target/standby.signal"
      step
      echo new >"$target/rows"; printf 'in production' >"$target/state"
      step
      cp -r "$PGRAFT_ROOT/copied/." "$target"
      /usr/bin/rm "$target/half"`;
  }

  #basebackup(): string {
    return `${step}
      echo pg_basebackup >>"$PGRAFT_ROOT/ran"
      echo "$*" >"$PGRAFT_ROOT/copy.arguments"
      target="$2"
      mkdir -p "$target/global"
      echo half >"$target/half"
      step
      : >"$target/backup_label"; echo 17 >"$target/PG_VERSION"; echo x >"$target/global/pg_control"; echo new >"$target/rows"
      printf 'in production' >"$target/state"; cat "$PGRAFT_ROOT/${volume}/cluster/system_identifier" >"$target/system"
      echo 00000000000000000000000000000002 >"$target/pgraft.incarnation"
      [[ ! -e "$PGRAFT_ROOT/after.copy" ]] || cp "$PGRAFT_ROOT/after.copy" "$PGRAFT_ROOT/primaries/host2"
      step
      /usr/bin/rm "$target/half"`;
  }
}
