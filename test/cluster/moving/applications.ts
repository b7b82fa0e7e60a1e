/** Two real applications. Their own migrations create their databases. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { condaEnvironment } from '../../support/conda.js';
import { Installation } from '../../support/installation.js';
import { mustRun } from '../../support/shell.js';

export interface Application {
  readonly name: string;
  readonly migrate: (url: string) => Promise<unknown>;
  /** Stores something with that name. @returns the application's own list of all that it has stored */
  readonly add: (url: string, name: string) => Promise<string>;
}

const deadline = 10 * 60_000;
const wagtail = new Installation('wagtail', join(import.meta.dirname, 'wagtail'));

async function python(url: string, ...args: string[]): Promise<string> {
  await wagtail.ensure(['python3 -m venv venv', 'venv/bin/pip install --requirement requirements.txt']);
  const env = { ...process.env, DJANGO_SETTINGS_MODULE: 'site_settings', DATABASE_URL: url };
  const cwd = wagtail.directory;
  return (await mustRun(join(cwd, 'venv', 'bin', 'python'), args, { cwd, env, deadline })).stdout;
}

async function gitea(url: string, ...args: string[]): Promise<string> {
  const programs = join(await condaEnvironment('gitea=1.25.5'), 'bin');
  const { host, pathname, username, password } = new URL(url);
  const directory = mkdtempSync(join(tmpdir(), 'gitea-'));
  // the tests may run as root, and these commands serve no client
  const settings = `I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
    [security]
    INSTALL_LOCK = true
    [database]
    DB_TYPE = postgres
    HOST = ${host}
    NAME = ${pathname.slice(1)}
    USER = ${username}
    PASSWD = \`${decodeURIComponent(password)}\`
    DB_RETRIES = 1`;
  writeFileSync(join(directory, 'app.ini'), settings);
  const env = { ...process.env, PATH: [programs, process.env['PATH']].join(delimiter) };
  const place = ['--work-path', directory, '--config', join(directory, 'app.ini')];
  try {
    return (await mustRun('gitea', [...place, ...args], { env, deadline })).stdout;
  } finally {
    rmSync(directory, { recursive: true });
  }
}

export const applications: readonly Application[] = [
  {
    name: 'wagtail',
    migrate: async (url) => python(url, '-m', 'django', 'migrate'),
    add: async (url, name) => python(url, 'publish.py', name),
  },
  {
    name: 'gitea',
    migrate: async (url) => gitea(url, 'migrate'),
    async add(url, name) {
      const user = ['--username', name, '--email', `${name}@example.com`, '--random-password'];
      await gitea(url, 'admin', 'user', 'create', ...user);
      return gitea(url, 'admin', 'user', 'list');
    },
  },
];
