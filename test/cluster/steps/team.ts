/** A team's app, with its state in an HTTP backend, a store that outlives Docker, and the folders of its checkouts. */
import { cpSync, existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { removeObjectsWith } from '../../support/docker-objects.js';
import { OwnApp } from '../../support/own-app.js';
import { docker, mustRun, type Ended } from '../../support/shell.js';
import { startBackend, type StateBackend } from '../../support/state-backend.js';
import { Site } from '../disaster/site.js';
import type { Folder } from './deal.js';
import type { Code, Command } from './model.js';

const commandDeadline = 600_000;
const ageKey = await generateIdentity();
const recipients = [await identityToRecipient(ageKey), await identityToRecipient(await generateIdentity())];

export class Team {
  readonly site: Site;
  #kept = 0;

  private constructor(
    readonly app: OwnApp,
    private readonly ports: object,
    private readonly backend: StateBackend,
  ) {
    const { directory, prefix, env } = app;
    this.site = new Site(directory, prefix, async (script) => mustRun('bash', ['-c', script], { cwd: directory, env }));
  }

  static async open(): Promise<Team> {
    const app = await OwnApp.open();
    return new Team(app, await app.clusterPorts(), await startBackend(app));
  }

  /** Connects the store. */
  async prepare(): Promise<void> {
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
    this.backend.stop();
    await this.app.close();
    await this.site.close();
  }

  #write({ nodes, workMem, maxConnections, roles, recipients: count, once }: Code): void {
    const props = {
      ...this.ports,
      nodes,
      postgresSettings: { work_mem: `${workMem}MB`, max_connections: maxConnections },
      backup: { schedule: 'never', recipients: recipients.slice(0, count) },
      roles: Object.fromEntries(roles.map((role) => [role, { readOnly: ['app'] }])),
      databases: { shop: { owner: 'app' } },
      ...once,
    };
    this.app.write(`${this.backend.code}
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
