/** Applications with a pool of open connections, set up as docs/guide/clients.md says, in the operator's network of a rig. */
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { eventually } from '../../support/eventually.js';
import { Installation } from '../../support/installation.js';
import { psql } from '../application.js';
import type { Rig } from '../rig.js';

const installation = new Installation('pools', join(import.meta.dirname, 'programs'));
const installed = (path: string) => join(installation.directory, path);

export const python = (program: string) => [installed('venv/bin/python'), installed(program)];

const programs = {
  'node-postgres': [process.execPath, '--import', 'tsx', join(import.meta.dirname, 'node-pool.ts')],
  psycopg: python('pool.py'),
  pgx: [installed('pgx-pool')],
  jdbc: ['java', '-XX:TieredStopAtLevel=1', '-cp', `${installed('lib')}/*:${installed('.')}`, 'Pool'],
};

export type PooledDriver = keyof typeof programs;

const workers = 3;

export async function installPools(): Promise<void> {
  await installation.ensure([
    'python3 -m venv venv',
    'venv/bin/pip install --requirement requirements.txt',
    'CGO_ENABLED=0 go build -C pgx -buildvcs=false -o ../pgx-pool',
    'mvn --batch-mode --quiet org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies -DoutputDirectory=lib',
    "javac -proc:none -cp 'lib/*' Pool.java",
  ]);
}

/** @param url for libpq @throws Error when the statement fails */
export async function askAsApplication(rig: Rig, url: string, text: string): Promise<string> {
  const { status, stdout, output } = await psql((command) => rig.asApplication(command), url, text);
  if (status !== 0) throw new Error(output);
  return stdout.trim();
}

/** It needs the table `acks (name text)`. */
export class PooledApplication {
  readonly #rows: string[] = [];
  /** When each worker's rows were acknowledged, in milliseconds since 1970. */
  readonly #times = Array.from({ length: workers }, (): number[] => []);
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #ended: Promise<unknown>;
  #errors = '';

  /** @param name one word, which no other application has */
  constructor(
    rig: Rig,
    driver: PooledDriver,
    url: string,
    readonly name: string,
  ) {
    const [program, ...args] = rig.asApplication([...programs[driver], url, name]);
    this.#child = spawn(program, args);
    this.#ended = once(this.#child, 'close');
    this.#child.stderr
      .setEncoding('utf8')
      .on('data', (text: string) => (this.#errors = (this.#errors + text).slice(-1_000)));
    createInterface({ input: this.#child.stdout }).on('line', (line) => {
      const [, worker, number, time] = line.split(' ');
      this.#rows.push(`${name} ${worker ?? ''} ${number ?? ''}`);
      this.#times[Number(worker)]?.push(Number(time));
    });
  }

  /** Resolves when every worker has had a row acknowledged from now on. */
  async writes(deadline = 120_000): Promise<void> {
    const now = Date.now();
    const look = () => (this.#times.every((times) => (times.at(-1) ?? 0) > now) ? undefined : this.#errors);
    await eventually(`${this.name} to write`, look, (errors) => errors === undefined, deadline);
  }

  /** The longest time without an acknowledgement that any worker has had since `moment`, in milliseconds. */
  longestGap(moment: number): number {
    const gaps = this.#times.flatMap((times) =>
      times.map((at, index) => (at < moment ? 0 : at - (times[index - 1] ?? at))),
    );
    return gaps.reduce((one, other) => Math.max(one, other), 0);
  }

  /** The acknowledged rows that the server at `url` lacks. */
  async lostRows(rig: Rig, url: string): Promise<string[]> {
    const acknowledged = [...this.#rows];
    const stored = new Set(
      (await askAsApplication(rig, url, `select name from acks where name like '${this.name} %'`)).split('\n'),
    );
    return acknowledged.filter((row) => !stored.has(row));
  }

  async stop(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#ended;
  }
}
