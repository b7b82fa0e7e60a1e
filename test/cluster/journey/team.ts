/** A team's app: installed from the tarball, with a remote state, a store, and a cluster for each of two sites. */
import { expect } from 'vitest';
import { example } from '../../support/declared-roles.js';
import { logsOf } from '../../support/docker-objects.js';
import { roles, pinned, type RunSql } from '../../support/lived-in/declaration.js';
import { docker, type Ended, type RunOptions } from '../../support/shell.js';
import { startBackend, type StateBackend } from '../../support/state-backend.js';
import { TwoSites, type SiteName } from '../sites/two-sites.js';
import { Clients, type SitePorts } from './clients.js';
import type { CommandName } from './step.js';

const { shop } = example.databases;
export const catalog = {
  roles: { ...roles, ...example.roles },
  databases: { shop: { ...shop, extensions: [...shop.extensions, pinned] } },
};
const features = { tls: true, requireTls: true, logicalReplication: true, ...catalog };
const commandDeadline = 10 * 60_000;

interface Typing {
  /** @default - the site that serves */
  readonly site?: SiteName;
  readonly env?: RunOptions['env'];
}

export class Team {
  /** The site that accepts writes. */
  serving: SiteName = 'east';
  /** The commands that have run without an error. */
  readonly succeeded = new Set<CommandName>();
  readonly clients: Clients;
  /** Only the commands that need a recipient's private key get these variables. */
  readonly ageKey: RunOptions['env'];
  readonly #edits: Record<SiteName, object> = { east: {}, west: {} };

  private constructor(
    readonly sites: TwoSites,
    private readonly backend: StateBackend,
    readonly ports: Readonly<Record<SiteName, SitePorts>>,
  ) {
    sites.preamble = backend.code;
    this.clients = new Clients(this);
    this.ageKey = { PGRAFT_AGE_KEY: sites.app.env['PGRAFT_AGE_KEY'] };
    sites.app.env['PGRAFT_AGE_KEY'] = undefined;
  }

  static async open(): Promise<Team> {
    const sites = await TwoSites.undeployed(features);
    const { app, common } = sites;
    const portsOf = async (site: SiteName) => {
      const [pool, health] = [await app.takePorts(), await app.takePorts()];
      // the pool for reads has the port after that of the pool for writes
      return { postgres: common[site].postgresPort, pool, session: pool + 2, health };
    };
    const ports = { east: await portsOf('east'), west: await portsOf('west') };
    return new Team(sites, await startBackend(app), ports);
  }

  /** Changes these props in the code, for this step and the later ones. */
  edit(site: SiteName, props: object): void {
    this.#edits[site] = { ...this.#edits[site], ...props };
    const { pool, session, health } = this.ports[site];
    this.sites.declare(site, {
      pooler: { port: pool, sessionPort: session },
      healthPort: health,
      ...this.#edits[site],
    });
  }

  /** Runs `work` with props that are never merged. */
  async propose(props: object, work: () => Promise<void>): Promise<void> {
    const merged = this.#edits[this.serving];
    this.edit(this.serving, props);
    await work();
    this.#edits[this.serving] = merged;
    this.edit(this.serving, {});
  }

  /** Types `npx pgraft-cluster <command>`, and expects that exit status. */
  async type(
    status: number,
    [command, ...args]: readonly [CommandName, ...string[]],
    how: Typing = {},
  ): Promise<Ended> {
    const { site = this.serving, env = {} } = how;
    const ended = await this.sites.app.command([command, ...args], this.sites.prefix(site), {
      env,
      deadline: commandDeadline,
    });
    expect(ended.status, `${command} ${args.join(' ')}\n${ended.output}`).toBe(status);
    if (status === 0) this.succeeded.add(command);
    return ended;
  }

  /** For the site that serves. @returns the standard output */
  async must(...words: [CommandName, ...string[]]): Promise<string> {
    return (await this.type(0, words)).stdout.trim();
  }

  /** As the superuser on the primary, in database `app`. */
  async sql(text: string): Promise<string> {
    return this.sites.sql(this.serving, text);
  }

  /** As sql(), in another database. */
  sqlIn(database: string): RunSql {
    return async (script) =>
      docker('exec', await this.primary(), 'psql', '-U', 'postgres', '-d', database, '-XAtqc', script);
  }

  /** Its container. */
  async primary(): Promise<string> {
    return this.sites.app.primary(this.sites.prefix(this.serving));
  }

  async servers(): Promise<string[]> {
    return this.sites.servers(this.serving);
  }

  async standbys(): Promise<string[]> {
    const primary = await this.primary();
    return (await this.servers()).filter((server) => server !== primary);
  }

  /** The answer of each server, in database `app`. */
  async askEach(text: string, site = this.serving): Promise<(string | undefined)[]> {
    return Promise.all((await this.sites.servers(site)).map(async (server) => this.sites.ask(server, text)));
  }

  /** What changes when a server is replaced or restarted. */
  async starts(): Promise<string> {
    return docker('inspect', '--format', '{{.Id}} {{.State.StartedAt}}', ...(await this.servers()));
  }

  /** Waits until every server has replayed what the primary has now. */
  async awaitReplay(): Promise<void> {
    const flushed = await this.sql('select pg_current_wal_flush_lsn()');
    const hasReplayed = `select not pg_is_in_recovery() or pg_last_wal_replay_lsn() >= '${flushed}'`;
    await this.sites.awaitAnswer(this.serving, hasReplayed, 't');
  }

  /** What every container said last. */
  async logs(): Promise<string> {
    return logsOf(`name=${this.sites.app.prefix}`);
  }

  async close(): Promise<void> {
    await this.clients.end();
    this.backend.stop();
    await this.sites.close();
  }
}
