/** The one cluster and the old servers that all cases share. Each case has databases of its own on both sides. */
import { afterAll, beforeAll, it } from 'vitest';
import { ClusterProject, type Context } from '../../support/cluster-project.js';
import { awaitUnlocked } from '../../support/docker-objects.js';
import { eventually, wide } from '../../support/eventually.js';
import { ensureImageWithPackages, packages } from '../../support/extended-database.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { docker, mustRun } from '../../support/shell.js';
import { importDeadline, Move } from './move.js';
import { OldServer, quietly, rolePassword } from './old-server.js';

/** A version of conda-forge's build, or Debian's PostgreSQL 17 with the cluster's extensions. */
export type OldKind = 15 | 17 | 'extended';

/** Both sides run pg_cron's jobs in the database `shop`. */
const withJobs = { max_worker_processes: '24', 'cron.database_name': 'shop', 'cron.use_background_workers': 'on' };
const preloadLibraries = ['timescaledb', 'pg_cron'];

export class Site {
  project!: ClusterProject;
  readonly #databases: string[] = [];
  readonly #oldServers = new Map<OldKind, Promise<OldServer>>();
  readonly #addedRoles: object = {};
  readonly #addedProperties: Record<string, object> = {};
  #primary: string | undefined;

  /** Call it once, at the top of a test file. */
  constructor() {
    beforeAll(async () => {
      ensureImageWithPackages();
      this.project = await ClusterProject.open(this.#context());
      await this.project.mustStart({}, { deadline: 10 * wide });
    }, 30 * wide);
    showLogsOfFailed(() => this.project);
    afterAll(async () => {
      await Promise.allSettled([...this.#oldServers.values()].map(async (server) => (await server).remove()));
      await (this.project as ClusterProject | undefined)?.close();
    });
  }

  /** Declares `database`, and adds a case that begins with an empty database of that name on the old server. */
  it(title: string, kind: OldKind, database: string, test: (move: Move) => Promise<void>): void {
    this.#databases.push(database);
    it(title, { timeout: 2 * importDeadline }, async ({ onTestFinished }) => {
      this.#primary = undefined;
      const old = await this.old(kind);
      await old.sql('postgres', `create database ${database} owner shop`);
      const move = new Move(this, old, database);
      onTestFinished(async ({ task }) => {
        // a failover may be the reason why the case has failed
        this.#primary = undefined;
        await move.close(task.result?.state === 'fail');
      }, 5 * wide);
      await test(move);
    });
  }

  /** It is started when the first case needs it. */
  async old(kind: OldKind): Promise<OldServer> {
    const server = this.#oldServers.get(kind) ?? this.#startOld(kind);
    this.#oldServers.set(kind, server);
    return server;
  }

  /** Deploys the declaration with more roles, or with more properties of some databases. Later deploys keep them. */
  async deploy(roles: object = {}, databases: Readonly<Record<string, object>> = {}): Promise<void> {
    Object.assign(this.#addedRoles, roles);
    Object.assign(this.#addedProperties, databases);
    this.project.configure(this.#context());
    await this.project.mustStart({}, { deadline: 10 * wide });
  }

  /** Runs a script as the superuser on the primary. */
  async sql(database: string, input: string): Promise<string> {
    const psql = ['exec', '--interactive', await this.#primaryContainer(), 'psql', ...quietly, database];
    return (await mustRun('docker', psql, { input, deadline: importDeadline + wide })).stdout.trimEnd();
  }

  /** Waits inside the primary, which notices a short moment that a poll from outside would miss. */
  async until(condition: string, database = 'postgres'): Promise<void> {
    const loop = `while not coalesce((${condition}), false) loop perform pg_sleep(0.02), pg_stat_clear_snapshot(); end loop`;
    await this.sql(database, `set statement_timeout = ${importDeadline}; do $wait$ begin ${loop}; end $wait$`);
  }

  /** Kills the primary, and returns when it follows its successor. */
  async killPrimary(): Promise<void> {
    const { project } = this;
    const killed = await this.#primaryContainer();
    await docker('kill', killed);
    const primary = async () => project.primary().catch(() => undefined);
    try {
      this.#primary = await eventually('a new primary', primary, Boolean, 2 * wide);
    } finally {
      await docker('start', killed);
    }
    await this.until("select count(*) = 2 from pg_stat_replication where state = 'streaming'");
  }

  /** The whole logs of all servers. */
  async logs(): Promise<string> {
    const read = async (name: string) => (await mustRun('docker', ['logs', this.project.container(name)])).output;
    return (await Promise.all(['primary', 'replica1', 'replica2'].map(read))).join('\n');
  }

  /** The databases, roles and subscriptions of the cluster, and its Docker objects. */
  async inventory(): Promise<string[]> {
    await awaitUnlocked(this.project.prefix);
    const names = await this.sql(
      'postgres',
      `select 'database ' || datname from pg_database union all select 'role ' || rolname from pg_roles
       union all select 'subscription ' || subname from pg_subscription
       union all select 'origin ' || roname from pg_replication_origin order by 1`,
    );
    return [...names.split('\n'), ...(await this.project.objects())];
  }

  async #primaryContainer(): Promise<string> {
    this.#primary ??= await this.project.primary();
    return this.project.container(this.#primary);
  }

  #context(): Context {
    const [names, roles, databases] = [this.#databases, this.#addedRoles, this.#addedProperties];
    return {
      roles: { shop: {}, web: { readWrite: ['shop'] }, analyst: { readOnly: names.filter(hasReader) }, ...roles },
      databases: Object.fromEntries(names.map((name) => [name, { owner: 'shop', ...databases[name] }])),
      packages,
      preloadLibraries,
      // the copies keep both cores busy, and no case is about the time of a failover
      postgresSettings: { ...withJobs, 'pgraft.election_timeout': '5s' },
    };
  }

  async #startOld(kind: OldKind): Promise<OldServer> {
    const { project } = this;
    const extended = {
      ...withJobs,
      shared_preload_libraries: preloadLibraries.join(),
      'timescaledb.telemetry_level': 'off',
    };
    const server = await OldServer.start({
      container: project.container(`old-${kind}`),
      network: `${project.prefix}-network`,
      image: ensureImageWithPackages(),
      ...(kind === 'extended' ? { settings: extended } : { version: kind }),
    });
    await server.sql('postgres', `create role shop login password '${rolePassword}'; create role analyst`);
    return server;
  }
}

/** A reader makes each deploy longer, so only the databases have one whose cases use it. */
function hasReader(database: string): boolean {
  return /^(varied|shop|tried)/.test(database);
}
