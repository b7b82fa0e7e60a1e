/** The entry point's functions, run by bash in a directory that stands for the container's root. */
import { spawnSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { dataProgram } from './data-program.js';
import { scratch } from './scratch.js';

/** For one bash command, on a busy machine. */
const deadline = 60_000;

export const script = fileURLToPath(new URL('../../../images/server/node/pgraft-node', import.meta.url));
const ownedSettings = fileURLToPath(new URL('../../../images/server/pgraft/server/owned_settings', import.meta.url));

/** What bash printed and its exit status. */
export interface Result {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Paths inside the volume. */
export const volume = 'var/lib/postgresql';

export const secrets = {
  raft_key: 'a'.repeat(64),
  superuser_password: 'super',
  replication_password: 'repl',
  application_password: 'app',
} as const;

/** key=value lines as `pgraft-node configure` reads them. */
export const lines = (settings: Readonly<Record<string, string>>): string =>
  Object.entries(settings)
    .map(([key, value]) => `${key}=${value}\n`)
    .join('');

/** The files that `configure` has written, by its input. */
const configurations = new Map<string, ReadonlyMap<string, string>>();

/** @throws Error if `configure` fails */
function configuredFiles(more: Readonly<Record<string, string>>): ReadonlyMap<string, string> {
  const node = new NodeShell();
  try {
    const { status, stderr } = node.configure(more);
    if (status !== 0) throw new Error(`pgraft-node configure failed: ${stderr}`);
    const paths = ['cluster', 'pgraft'].flatMap((directory) =>
      readdirSync(join(node.root, volume, directory)).map((name) => `${volume}/${directory}/${name}`),
    );
    return new Map(paths.map((path) => [path, node.read(path)]));
  } finally {
    node.dispose();
  }
}

export class NodeShell {
  readonly root = mkdtempSync(join(scratch, 'pgraft-node-'));

  constructor() {
    for (const directory of [`${volume}/cluster`, 'var/run/postgresql', 'var/log/postgresql', 'dev/shm', 'bin']) {
      mkdirSync(join(this.root, directory), { recursive: true });
    }
    const installed = join(this.root, 'usr/share/postgresql/17');
    mkdirSync(installed, { recursive: true });
    copyFileSync(ownedSettings, join(installed, 'pgraft_owned_settings'));
    symlinkSync(dataProgram, join(this.root, 'bin/pgraft-data'));
    this.controlFile();
  }

  /** What pg_controldata says. @param segment bytes of one of WAL */
  controlFile(segment = 16 * 1024 * 1024): void {
    this.program(
      'pg_controldata',
      `echo "Database system identifier:           7710813957713891434"
       echo "Bytes per WAL segment:                ${segment}"`,
    );
  }

  /** A command of pgraft-node, as `docker exec` would run it. */
  command(args: readonly string[], input = ''): Result {
    return this.#spawn(['bash', script, ...args], input);
  }

  /** Statements of bash after the functions have been sourced; `$1`, `$2` ... are `args`. */
  call(statements: string, args: readonly string[] = [], environment: Readonly<Record<string, string>> = {}): Result {
    return this.#spawn(['bash', '--norc', '-c', `source '${script}'\n${statements}`, 'bash', ...args], '', environment);
  }

  /** The lines that `state` prints. */
  state(): Record<string, string> {
    const { status, stdout, stderr } = this.command(['state']);
    if (status !== 0) throw new Error(`pgraft-node state failed: ${stderr}`);
    const pairs = stdout.trimEnd().split('\n');
    return Object.fromEntries(
      pairs.map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]),
    );
  }

  write(path: string, content: string | Buffer): void {
    mkdirSync(dirname(join(this.root, path)), { recursive: true });
    writeFileSync(join(this.root, path), content);
  }

  read(path: string): string {
    return readFileSync(join(this.root, path), 'utf8');
  }

  has(path: string): boolean {
    return existsSync(join(this.root, path));
  }

  remove(path: string): void {
    rmSync(join(this.root, path), { recursive: true });
  }

  mode(path: string): number {
    return statSync(join(this.root, path)).mode & 0o777;
  }

  /** Changes whenever the file is replaced. */
  inode(path: string): number {
    return statSync(join(this.root, path)).ino;
  }

  /** Installs a fake program, ahead of the real one on the PATH. */
  program(name: string, body: string): void {
    const path = join(this.root, 'bin', name);
    rmSync(path, { force: true }); // not through a link
    writeFileSync(path, `#!/bin/bash\n${body}\n`, { mode: 0o755 });
  }

  /** Puts statements before those of a fake program. */
  before(program: string, statements: string): void {
    this.program(program, `${statements}\n${this.read(`bin/${program}`).replace(/^#!.*\n/, '')}`);
  }

  /** Creates intact data and Raft state. */
  wholeNode(incarnation = 'f'.repeat(32)): void {
    this.write(`${volume}/17/main/PG_VERSION`, '17\n');
    this.write(`${volume}/17/main/global/pg_control`, 'x');
    this.write(`${volume}/17/main/pgraft.incarnation`, `${incarnation}\n`);
    this.write(`${volume}/pgraft/incarnation`, `${incarnation}\n`);
  }

  configure(more: Readonly<Record<string, string>> = {}): Result {
    return this.command(['configure'], lines({ ...secrets, ...more }));
  }

  /** Leaves the files of a first `configure`. That starts dozens of processes, so it runs once for each input. */
  provision(more: Readonly<Record<string, string>> = {}): void {
    const files = configurations.get(lines(more)) ?? configuredFiles(more);
    configurations.set(lines(more), files);
    mkdirSync(join(this.root, volume, 'pgraft'), { recursive: true, mode: 0o700 });
    for (const [path, text] of files) writeFileSync(join(this.root, path), text, { mode: 0o600 });
  }

  dispose(): void {
    rmSync(this.root, { recursive: true });
  }

  #spawn([program, ...args]: [string, ...string[]], input: string, environment = {}): Result {
    const { status, stdout, stderr, error } = spawnSync(program, args, {
      input,
      encoding: 'utf8',
      timeout: deadline,
      env: {
        PATH: `${this.root}/bin:${process.env['PATH'] ?? ''}`,
        PGRAFT_ROOT: this.root,
        PG_MAJOR: '17',
        ...environment,
      },
    });
    if (error !== undefined) throw error;
    return { status, stdout, stderr };
  }
}
