/** The client programs of `programs/`, installed once for each content with this machine's npm, pip and Go. */
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { withLock } from '../../../base/lock.mjs';
import { mustRun, run, type Ended, type RunOptions } from '../../support/shell.js';

const sources = join(import.meta.dirname, 'programs');
const cache = join(homedir(), '.cache', 'pgraft-tests');

export const installed = join(cache, `clients-${hashOf(sources)}`);

const env = {
  ...process.env,
  PATH: [join(installed, 'venv', 'bin'), join(installed, 'node_modules', '.bin'), process.env['PATH']].join(delimiter),
  DJANGO_SETTINGS_MODULE: 'django_settings',
  // Prisma would look for updates, and download an engine that only its migrations need
  CHECKPOINT_DISABLE: '1',
  PRISMA_SCHEMA_ENGINE_BINARY: '/bin/false',
  // so that the program also runs in a container
  CGO_ENABLED: '0',
};

const steps = [
  'npm ci --ignore-scripts --no-audit --no-fund',
  'prisma generate',
  'python3 -m venv venv',
  'pip install --requirement requirements.txt',
  'go build -C libpq -buildvcs=false -o ../libpq-roles',
];

export async function installClients(): Promise<void> {
  const complete = join(installed, 'complete');
  const install = async () => {
    if (existsSync(complete)) return;
    rmSync(installed, { recursive: true, force: true });
    cpSync(sources, installed, { recursive: true });
    await mustRun('sh', ['-ec', steps.join('\n')], { cwd: installed, env });
    writeFileSync(complete, '');
  };
  mkdirSync(cache, { recursive: true });
  await withLock(`${installed}.lock`, install, () => undefined);
}

/** Runs an installed program with `url` as DATABASE_URL. */
export async function runClient(command: readonly string[], url = '', options: RunOptions = {}): Promise<Ended> {
  const [program = '', ...args] = command;
  return run(program, args, { deadline: 90_000, ...options, cwd: installed, env: { ...env, DATABASE_URL: url } });
}

/** An installed program that runs until it is stopped. */
export class RunningClient {
  output = '';
  #pid: number | undefined;
  readonly #ended: Promise<unknown>;

  constructor(command: readonly string[], url: string) {
    this.#ended = runClient(command, url, {
      deadline: 60 * 60_000,
      started: (pid) => (this.#pid = pid),
      printed: (text) => (this.output += text),
    }).finally(() => (this.#pid = undefined));
  }

  async stop(): Promise<void> {
    if (this.#pid !== undefined) process.kill(this.#pid, 'SIGKILL');
    await this.#ended;
  }
}

function hashOf(directory: string): string {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = files.map(({ parentPath, name }) => join(parentPath, name)).sort();
  const hash = createHash('sha256');
  for (const path of paths) hash.update(readFileSync(path));
  return hash.digest('hex').slice(0, 12);
}
