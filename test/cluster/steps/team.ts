/** A team's app, with its state in an HTTP backend, a store that outlives Docker, and the folders of its checkouts. */
import { spawn, type ChildProcess } from 'node:child_process';
import { cpSync, existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { removeObjectsWith } from '../../support/docker-objects.js';
import { eventually } from '../../support/eventually.js';
import { OwnApp } from '../../support/own-app.js';
import { docker, mustRun, type Ended } from '../../support/shell.js';
import { Site } from '../disaster/site.js';
import type { Folder } from './deal.js';
import type { Code, Command } from './model.js';

const repository = join(import.meta.dirname, '..', '..', '..');
const commandDeadline = 600_000;
const ageKey = await generateIdentity();
const recipients = [await identityToRecipient(ageKey), await identityToRecipient(await generateIdentity())];

export class Team {
  readonly site: Site;
  #backend: ChildProcess | undefined;
  #kept = 0;

  private constructor(
    readonly app: OwnApp,
    private readonly ports: object,
    private readonly statePort: number,
  ) {
    const { directory, prefix, env } = app;
    this.site = new Site(directory, prefix, async (script) => mustRun('bash', ['-c', script], { cwd: directory, env }));
  }

  static async open(): Promise<Team> {
    const app = await OwnApp.open();
    return new Team(app, await app.clusterPorts(), await app.takePorts());
  }

  /** Starts the backend, and connects the store. */
  async prepare(): Promise<void> {
    const program = ['--import', 'tsx', 'test/hosts/state-server.ts'];
    const args = ['127.0.0.1', `${this.statePort}`, 'review:reads', 'deploy:writes'];
    const backend = spawn('node', [...program, ...args], { cwd: repository, stdio: ['ignore', 'pipe', 'inherit'] });
    this.#backend = backend;
    Object.assign(this.app.env, { TF_HTTP_USERNAME: 'deploy', TF_HTTP_PASSWORD: 'writes' });
    await eventually('the backend to listen', () => backend.stdout.readableLength, Boolean, 60_000);
    await this.site.type('A folder');
  }

  /** Keeps .pgraft/ as the current folder. Each earlier one is then older by a step. */
  keepFolder(): void {
    copy(this.#path('.pgraft'), this.#path(`folder-${++this.#kept}`));
  }

  checkOut(folder: Folder): void {
    for (const name of folder === 0 ? ['.pgraft'] : ['.pgraft', 'cdktf.out'])
      rmSync(this.#path(name), { recursive: true, force: true });
    if (folder !== 'missing') copy(this.#path(`folder-${this.#kept - folder}`), this.#path('.pgraft'));
  }

  /** Nothing but the code names the cluster. */
  async type({ args, code, hasAgeKey }: Pick<Command, 'args' | 'code' | 'hasAgeKey'>): Promise<Ended> {
    this.#write(code);
    return this.app.command(args, '', { env: hasAgeKey ? { PGRAFT_AGE_KEY: ageKey } : {}, deadline: commandDeadline });
  }

  /** Only the store and the state are left. The archive has every commit, as it would after archive_timeout. */
  async loseMachine(): Promise<void> {
    await docker('exec', await this.app.primary(), 'pgbackrest', '--stanza=pgraft', 'check');
    await removeObjectsWith(`name=${this.app.prefix}`);
    await this.site.type('A folder');
  }

  async close(): Promise<void> {
    this.#backend?.kill();
    await this.app.close();
    await this.site.close();
  }

  #write({ nodes, workMem, maxConnections, roles, recipients: count, once }: Code): void {
    const address = `http://127.0.0.1:${this.statePort}/shop`;
    const lock = `${address}/lock`;
    const backend = { address, lockAddress: lock, lockMethod: 'POST', unlockAddress: lock, unlockMethod: 'DELETE' };
    const props = {
      ...this.ports,
      nodes,
      postgresSettings: { work_mem: `${workMem}MB`, max_connections: maxConnections },
      backup: { schedule: 'never', recipients: recipients.slice(0, count) },
      roles: Object.fromEntries(roles.map((role) => [role, { readOnly: ['app'] }])),
      databases: { shop: { owner: 'app' } },
      ...once,
    };
    this.app.write(`new cdktf.HttpBackend(stack, ${JSON.stringify(backend)});
      const db = new PgraftCluster(stack, '${this.app.prefix}', ${JSON.stringify(props)});
      db.credentials;
      for (const role of ${JSON.stringify(roles)}) db.credentialsFor(role, 'app');`);
  }

  #path(name: string): string {
    return join(this.app.directory, name);
  }
}

/** A command may have had no need for the folder. */
function copy(from: string, to: string): void {
  if (existsSync(from)) cpSync(from, to, { recursive: true });
}
