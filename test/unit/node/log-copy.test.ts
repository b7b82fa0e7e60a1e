import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { eventually, wide } from '../../support/eventually.js';
import { NodeShell, script, volume } from './node-shell.js';
import { succeeds } from './succeeds.js';

const log = 'var/log/postgresql/postgresql-17-main.log';
const directory = `${volume}/cluster/log`;
const megabyte = 1024 * 1024;

let node: NodeShell;
let copier: ChildProcess | undefined;

beforeEach(() => {
  node = new NodeShell();
  node.write(log, '');
  node.program('stat', '[[ "$1" == --file-system ]] || exec /usr/bin/stat "$@"; cat "$PGRAFT_ROOT/free"');
  setFree(10_000);
});
afterEach(() => {
  copier?.kill('SIGKILL');
  node.dispose();
});

function setFree(megabytes: number): void {
  node.write('free', `${megabytes} ${megabyte}\n`);
}

function say(text: string): void {
  appendFileSync(join(node.root, log), text);
}

function start(run = '1', offset = 0): void {
  const args = [join(node.root, log), String(offset), join(node.root, directory), run];
  const env = { PATH: `${node.root}/bin:${process.env['PATH'] ?? ''}`, PGRAFT_ROOT: node.root };
  copier = spawn('perl', [join(dirname(script), 'lib/log-copy.pl'), ...args], { env, stdio: 'ignore' });
}

async function stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
  if (copier?.kill(signal) === true) await once(copier, 'exit');
}

const files = () =>
  (node.has(directory) ? readdirSync(join(node.root, directory)) : []).filter((name) => name.endsWith('.log')).sort();
/** With `!` for the beginning of the copier's own lines. */
const copy = () =>
  files()
    .map((name) => node.read(`${directory}/${name}`))
    .join('')
    .replace(/^\S+ \S+ UTC pgraft-node: the copy of the log/gm, '!');
const copied = async (text: string) => eventually(`"${text}" in the copy`, copy, (all) => all.includes(text), wide, 50);

describe('the copy of the log', () => {
  it('has each whole line once, also the last before a stop, and only postgres reads it', async () => {
    say('one\ntw');
    start();
    await copied('one');
    expect(copy()).toBe('one\n');
    say('o\n');
    await stop();
    say('three\n');
    start('2', 'one\ntwo\n'.length);
    await copied('three');
    expect(copy()).toBe('one\ntwo\nthree\n');
    expect([directory, ...files().map((name) => `${directory}/${name}`)].map((path) => node.mode(path))).toEqual([
      0o700, 0o600, 0o600,
    ]);
  });

  it('says that a killed run may have dropped lines', async () => {
    say('one\n');
    start();
    await copied('one');
    await stop('SIGKILL');
    say('lost\ntwo\n');
    start('2', 'one\nlost\n'.length);
    await copied('two');
    expect(copy()).toBe('one\n! may have dropped lines here: it was interrupted\ntwo\n');
  });

  it('says where it fell behind, goes on at a whole line, and removes its oldest files', async () => {
    for (const number of [1, 2, 3, 4, 5, 6]) node.write(`${directory}/0-${number}.log`, 'old.\n'.repeat(200_000));
    const line = `${'x'.repeat(999)}\n`;
    say(line.repeat(6_000));
    start();
    await copied('xxx');
    await stop();
    const text = copy();
    expect(text.length).toBeLessThanOrEqual(8 * megabyte);
    expect(files()).not.toContain('0-1.log');
    expect(files()).toContain('0-6.log');
    expect(text.replaceAll('old.\n', '').replaceAll(line, '.')).toBe(
      `! has dropped lines here: they came faster than it could write them\n${'.'.repeat(4_194)}`,
    );
  });

  it('has a limited number of files, however often the server starts', async () => {
    for (let run = 100; run < 300; run++) node.write(`${directory}/${run}-1.log`, 'old\n');
    say('new\n');
    start('300');
    await copied('new');
    expect(files()).toHaveLength(113);
  });

  it('follows a rotation, also if the file has grown beyond its former size', async () => {
    say('one\n');
    start();
    await copied('one');
    node.write(log, 'a longer line\n');
    await copied('line\n');
    expect(copy()).toBe('one\n! may have dropped lines here: the log file was rotated\na longer line\n');
  });

  it('drops lines while the disk is tight, and says from where to where', async () => {
    node.write(`${directory}/0-1.log`, 'old\n');
    setFree(500);
    say('dropped\n');
    start();
    await copied('from here on');
    setFree(600);
    const goesOn = () => {
      say('again\n');
      return copy();
    };
    await eventually('the copy to go on', goesOn, (text) => text.includes('again'), wide, 50);
    expect(copy().replaceAll('again\n', '')).toBe(
      'old\n! drops lines from here on: the disk has less than 512 MB free\n' +
        '! has dropped lines up to here: the disk had too little room\n',
    );
  });

  it('gives its room back when the disk is nearly full', async () => {
    node.write(`${directory}/0-1.log`, 'old\n');
    setFree(100);
    say('dropped\n');
    start();
    await eventually('the old file to go', files, (names) => names[0]?.startsWith('1-') === true, wide, 50);
    await copied('from here on');
    expect(copy()).toBe('! was removed, and drops lines from here on: the disk has less than 128 MB free\n');
  });
});

describe("the entry point's copier", () => {
  /** Runs until the copier has its handler for SIGTERM (bit 15 of the mask), and so makes a last round. */
  const run = `exec {volume_lock}<"$volume_dir"; echo one >>"$log_file"; start_log_copy 0
    until grep -qE '^Name:.perl' "/proc/$log_copy_pid/status" &&
      (($(sed -n 's/^SigCgt:./0x/p' "/proc/$log_copy_pid/status") & 1 << 14)); do tick; done`;

  it('leaves an empty volume empty', () => {
    node.remove(`${volume}/cluster`);
    succeeds(node.call(`${run}; stop_log_copy`));
    expect(readdirSync(join(node.root, volume))).toEqual([]);
  });

  it('does not start on a volume of a newer PostgreSQL', () => {
    node.write(`${volume}/18/main/PG_VERSION`, '18\n');
    expect(node.call('start_log_copy 0; echo "${log_copy_pid:-none}"; stop_log_copy').stdout).toBe('none\n');
  });

  it('R36: holds up neither the end of the entry point nor the lock of the volume when its disk hangs', () => {
    // without a reader, the opening of a FIFO never ends
    node.write(`${directory}/0-1.log`, '');
    spawnSync('mkfifo', [join(node.root, directory, 'unfinished')]);
    const statements = `${run}; exec {volume_lock}<&-; flock -n "$volume_dir" echo free; stop_log_copy; wait; echo ended`;
    expect(node.call(statements).stdout).toBe('free\nended\n');
  });
});
