/** A team's app, with a stack and a remote state for each site, an S3 store, a registry, a receiver of heartbeats, and the folders of its checkouts. */
import { cpSync, existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { expect } from 'vitest';
import { runJob, type Job } from '../../support/cancelled/job.js';
import type { Cancel } from '../../support/cancelled/moments.js';
import type { RunSql } from '../../support/lived-in/declaration.js';
import { OwnApp } from '../../support/own-app.js';
import { S3Store } from '../../support/s3-store.js';
import { docker, type RunOptions } from '../../support/shell.js';
import { startBackend, type StateBackend } from '../../support/state-backend.js';
import { Receiver } from '../heartbeat/receiver.js';
import { ensureLivedInImage } from '../lived-in/plain-server.js';
import { otherSite, type SiteName } from '../sites/two-sites.js';
import { propsOf, type Ports } from './features.js';
import { featuresAt, sitesOf, type Folder, type Model } from './model.js';
import { Registry } from './registry.js';

const ageKeys = [await generateIdentity(), await generateIdentity()];
const recipients = await Promise.all(ageKeys.map(async (key) => identityToRecipient(key)));

/** The roles that have a credentials volume for `shop`. */
export const containerRoles = ['web', 'billing'] as const;

export interface Typing {
  /** @default - the one that serves */
  readonly site?: SiteName;
  /** @default - the shell has no key of the backups or the store */
  readonly env?: RunOptions['env'];
  readonly cancel?: Cancel;
}

export class Team {
  /** Of the store, as they are not revoked. */
  s3Keys: Readonly<Record<string, string>>;
  /** What the running step has typed, and what that printed. */
  transcript: string[] = [];
  /** Those that no later step depends on. */
  readonly findings: string[] = [];
  #kept = 0;

  private constructor(
    readonly app: OwnApp,
    readonly store: S3Store,
    readonly backend: StateBackend,
    readonly registry: Registry,
    readonly receiver: Receiver,
    readonly ports: Readonly<Record<SiteName, Ports>>,
    readonly sparePorts: Ports,
    /** As it is in the code. */
    public model: Model,
  ) {
    this.s3Keys = store.keys;
    // as secrets of CI, which every job has
    for (const site of ['east', 'west'] as const)
      app.env[this.#heartbeatVariable(site)] = receiver.url(`/${site}`, 'store');
  }

  static async open(model: Model): Promise<Team> {
    ensureLivedInImage();
    const [store, app] = [await S3Store.open(), await OwnApp.open()];
    Object.assign(app.env, store.env);
    const take = async (): Promise<Ports> => ({
      postgres: await app.takePorts(),
      otherPostgres: await app.takePorts(),
      raft: await app.takePorts(),
      health: await app.takePorts(),
      companions: await app.takePorts(),
    });
    const ports = { east: await take(), west: await take() };
    const registry = await Registry.open(await app.takePorts());
    // beside the store, the receiver is on the network of every cluster without joining it
    const receiver = new Receiver();
    await receiver.open(store.name);
    return new Team(app, store, await startBackend(app), registry, receiver, ports, await take(), model);
  }

  /** What a recovery needs: the store's keys, and the private key of the newest recipient alone. */
  get keys(): RunOptions['env'] {
    return { ...this.s3Keys, PGRAFT_AGE_KEY: ageKeys[Number(this.model.on.includes('recipient'))] };
  }

  get standbySite(): SiteName {
    return otherSite(this.model.serving);
  }

  prefix(site = this.model.serving): string {
    return `${this.app.prefix}-${site}`;
  }

  props(site = this.model.serving) {
    return propsOf(featuresAt(site, this.model), {
      ports: this.ports[site],
      s3: this.store.settings,
      recipients,
      repository: this.registry.repository,
      heartbeat: this.#heartbeatVariable(site),
    });
  }

  /** Writes the code. @param more props of the site that serves, which the next call removes */
  declare(model: Model, more: object = {}): void {
    this.model = model;
    const bodies = sitesOf(model).map((site) => {
      const isServing = site === model.serving;
      const standbyOf = isServing && !model.isPromoted ? undefined : { cluster: this.prefix(otherSite(site)) };
      const props = { ...this.props(site), standbyOf, ...(isServing && more) };
      const body = `${this.backend.codeOf(site)}
        const db = new PgraftCluster(stack, '${this.prefix(site)}', ${JSON.stringify(props)});
        db.credentials;
        for (const role of ${JSON.stringify(containerRoles)}) db.credentialsFor(role, 'shop');`;
      return [site, body] as const;
    });
    this.app.writeStacks(Object.fromEntries(bodies));
  }

  /** Runs a line of the shell as a job of CI. */
  async run(line: string, { site, env, cancel }: Typing = {}): Promise<Job> {
    const all = { ...this.app.env, PGRAFT_PREFIX: this.prefix(site), ...env };
    const installed = line.replace(/^npx (--no-install )?/, 'exec node_modules/.bin/');
    const job = await runJob(['bash', '-ec', installed], { cwd: this.app.directory, env: all }, cancel);
    const seconds = (job.milliseconds / 1000).toFixed(0);
    this.transcript.push(`$ ${line} # at ${site ?? this.model.serving}: ${job.status} after ${seconds} s`, job.output);
    return job;
  }

  /** `npx pgraft-cluster <words>` */
  async type(words: string, how?: Typing): Promise<Job> {
    return this.run(`npx --no-install pgraft-cluster ${words}`, how);
  }

  /** As type(), and it must succeed. @returns its standard output */
  async must(words: string, how?: Typing): Promise<string> {
    const { status, stdout, output } = await this.type(words, how);
    expect(status, `${words}\n${output.slice(-3_000)}`).toBe(0);
    return stdout.trim();
  }

  /** Lets the walk go on if `check` fails. */
  note(check: () => void): void {
    try {
      check();
    } catch (error) {
      const { actual } = error as { actual?: unknown };
      this.findings.push(`${String(error)}\n${inspect(actual)}`);
    }
  }

  async servers(site?: SiteName): Promise<string[]> {
    return Object.keys(await this.app.servers(this.prefix(site))).sort();
  }

  async primary(): Promise<string> {
    return this.app.primary(this.prefix());
  }

  /** Those that vote. */
  async standbys(): Promise<string[]> {
    const primary = await this.primary();
    return (await this.servers()).filter((server) => server !== primary && !server.endsWith('-replica3'));
  }

  /** As the superuser. @param server @default - the primary */
  sqlIn(database: string, server?: string): RunSql {
    return async (script) =>
      docker('exec', server ?? (await this.primary()), 'psql', '-U', 'postgres', '-d', database, '-XAtqc', script);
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

  async close(): Promise<void> {
    this.backend.stop();
    await this.registry.close();
    await this.receiver.close();
    await this.store.close();
    await this.app.close();
  }

  #heartbeatVariable(site: SiteName): string {
    return `${this.prefix(site).toUpperCase().replaceAll('-', '_')}_HEARTBEAT_URL`;
  }

  #path(name: string): string {
    return join(this.app.directory, name);
  }
}

/** A command may have had no need for the folder. */
function copy(from: string, to: string): void {
  if (existsSync(from)) cpSync(from, to, { recursive: true });
}
