/** A machine that can be lost, what is kept elsewhere, and docs/guide/disaster-recovery.md to type on the next one. */
import { createHash } from 'node:crypto';
import { chownSync, copyFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pg from 'pg';
import { removeObjectsWith } from '../../support/docker-objects.js';
import { blockIn, withProgram } from '../../support/page-blocks.js';
import { docker, run, type Ended } from '../../support/shell.js';

export function blockOf(heading: string, language?: string): string {
  return blockIn('guide/disaster-recovery.md', heading, language);
}

/** Runs a script in the directory of the code. */
type Shell = (script: string) => Promise<Ended>;

export class Site {
  readonly #elsewhere: string;
  readonly folder: string;
  /** The copy of backups.json. */
  readonly keys: string;

  constructor(
    private readonly directory: string,
    private readonly prefix: string,
    private readonly shell: Shell,
  ) {
    this.#elsewhere = mkdtempSync(join(tmpdir(), `${prefix}-elsewhere-`));
    this.folder = join(this.#elsewhere, 'backups');
    this.keys = join(this.#elsewhere, 'backups.json');
    mkdirSync(this.folder);
    chownSync(this.folder, 999, 999);
  }

  /** Types the commands under these headings, with the test's name and paths. Tests run as root. */
  async type(...headings: string[]): Promise<Ended> {
    const script = headings
      .map((heading) => blockOf(heading))
      .join('')
      .replaceAll(/(?<!\.)\bpgraft\b(?!-cluster)/g, this.prefix)
      .replaceAll('/media/safe/backups.json', this.keys)
      .replaceAll('/srv/backups', this.folder)
      .replaceAll('sudo ', '');
    return this.shell(`set -e\n${withProgram(script, this.directory)}`);
  }

  file(name: string): string {
    return join(this.directory, '.pgraft', this.prefix, name);
  }

  copyKeys(): void {
    copyFileSync(this.file('backups.json'), this.keys);
  }

  /** The servers are killed, so they archive nothing more. */
  async loseDocker(): Promise<void> {
    await removeObjectsWith(`label=pgraft.cluster=${this.prefix}`);
    await docker('volume', 'rm', '--force', `${this.prefix}-backups`, `${this.prefix}-credentials`);
  }

  /** @param files what else was on the machine, relative to the code */
  async loseMachine(...files: string[]): Promise<void> {
    await this.loseDocker();
    for (const file of [join('.pgraft', this.prefix), ...files])
      rmSync(join(this.directory, file), { recursive: true });
  }

  /** Waits for the archive to have every commit, as archive_timeout would. */
  async archive(): Promise<void> {
    await docker('exec', `${this.prefix}-primary`, 'pgbackrest', '--stanza=pgraft', 'check');
  }

  async close(): Promise<void> {
    await this.loseDocker();
    await run('rm', ['-rf', this.#elsewhere]);
  }
}

/** A statement of an application. @returns the first value of its result */
export async function ask(url: string, text: string): Promise<string> {
  const client = new pg.Client(url.trim());
  await client.connect();
  try {
    return String((await client.query<unknown[]>({ text, rowMode: 'array' })).rows[0]?.[0]);
  } finally {
    await client.end();
  }
}

/** The content of every file below `directory`, by name. */
export function filesIn(directory: string): Record<string, Buffer> {
  const entries = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = entries.map(({ parentPath, name }) => join(parentPath, name));
  return Object.fromEntries(paths.map((path) => [path, readFileSync(path)]));
}

export function checksumsIn(directory: string): string[] {
  const checksum = (content: Buffer) => createHash('sha256').update(content).digest('hex');
  return Object.entries(filesIn(directory)).map(([path, content]) => `${checksum(content)} ${path}`);
}

/** The names in a backups.json, oldest first. */
export function archivesIn(file: string): string[] {
  return (JSON.parse(readFileSync(file, 'utf8')) as { name: string }[]).map(({ name }) => name);
}

export const fill = (first: number, last: number) => `insert into orders select generate_series(${first}, ${last})`;
export const create = 'create table orders (id int primary key)';
export const count = 'select count(*) from orders';
