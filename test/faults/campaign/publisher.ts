/** A PostgreSQL beside the cluster, from which the cluster has a subscription. */
import type { Endpoint } from '../../../cluster/endpoints.js';
import { UserError } from '../../../scripts/lib/errors.js';
import type { Rig, TestHost } from '../../hosts/rig.js';
import { eventually } from '../../support/eventually.js';
import { openSession, type Login, type Session } from '../../support/primary-connection.js';
import { SessionLoop } from '../../support/session-loop.js';
import { docker, dockerLines, mustRun, run, type Ended } from '../../support/shell.js';
import { superuser, type FaultCluster } from '../fault-cluster.js';

const login: Login = { user: 'postgres', password: '', database: 'postgres' };
const inApplication: Login = { ...superuser, database: 'app' };
const patience = { connect: 5_000, statement: 20_000 };
const startDeadline = 60_000;
/** Milliseconds between two rows. The subscription commits one after the other, which a busy machine makes slow. */
const pace = 100;

const settings = `
listen_addresses = '*'
wal_level = logical
wal_sender_timeout = 5s
shared_buffers = '32MB'
`;
const initialize = `
set -e
data=/var/lib/postgresql/data
initdb --pgdata $data --no-sync --username postgres --auth trust >/dev/null
cat >> $data/postgresql.conf
echo 'host all,replication all all trust' >> $data/pg_hba.conf
exec pg_ctl --pgdata $data --log /tmp/log --wait start >/dev/null`;

const found = `
  SELECT count(*)::int AS rows, count(DISTINCT id)::int AS ids, coalesce(max(id), 0)::int AS newest
  FROM published WHERE id <= $1`;

interface Found {
  readonly rows: number;
  readonly ids: number;
  readonly newest: number;
}

export class Publisher {
  #rows = 0;
  /** While the subscription catches up. One that is slower than the writes would otherwise lag more after each round. */
  #isResting = false;
  #writes: SessionLoop | undefined;
  #open: (() => Promise<Session>) | undefined;

  private constructor(
    private readonly container: string,
    /** Beside a cluster on test hosts it has one of its own, whose power stays on. */
    private readonly host: TestHost | undefined,
  ) {}

  /** Start it on the cluster's network, subscribe the cluster to its table `published`, and go on writing to that. */
  static async open(cluster: FaultCluster, image: string): Promise<Publisher> {
    const host = await cluster.rig?.addHost();
    await host?.load(image);
    const publisher = new Publisher(cluster.network.replace(/network$/, 'publisher'), host);
    try {
      await publisher.#start(cluster, image);
      await publisher.#subscribe(cluster);
      return publisher;
    } catch (error) {
      await publisher.remove();
      throw error;
    }
  }

  /**
   * Wait until the cluster has the newest row, and look whether it has all before.
   *
   * @returns a sentence for each kind of damage @throws UserError when the newest does not come by the deadline
   */
  async damageIn(cluster: FaultCluster, deadline: number): Promise<string[]> {
    const newest = this.#rows;
    const look = async () => {
      const [row] = await (
        await cluster.primary(deadline)
      ).query<Found & Record<string, unknown>>(found, [newest], inApplication);
      return row;
    };
    this.#isResting = true;
    const seen = await eventually(
      'the newest row of the subscription',
      look,
      (row) => row?.newest === newest,
      deadline,
    ).finally(() => (this.#isResting = false));
    if (seen === undefined) throw new UserError('the subscription shows no rows');
    return [
      ...(seen.ids === newest ? [] : [`the subscription lacks ${newest - seen.ids} of ${newest} rows`]),
      ...(seen.rows === seen.ids ? [] : [`the subscription has ${seen.rows - seen.ids} rows twice`]),
    ];
  }

  /** Each statement is a transaction on the publisher. Its table `flood` is published too, and is empty between the rounds. */
  async send(statements: readonly string[]): Promise<void> {
    if (this.#open === undefined) throw new Error('the publisher has not been started');
    const session = await this.#open();
    try {
      for (const statement of statements) await session.client.query(statement);
    } finally {
      session.destroy();
    }
  }

  /** A command in its container, which reaches the servers as they reach each other. */
  async run(...command: string[]): Promise<Ended> {
    return run('docker', [...this.#engine, 'exec', this.container, ...command]);
  }

  async remove(): Promise<void> {
    await this.#writes?.end();
    await run('docker', [...this.#engine, 'rm', '--force', '--volumes', this.container]);
  }

  get #engine(): readonly string[] {
    return this.host?.engine ?? [];
  }

  async #endpoint(rig: Rig | undefined): Promise<Endpoint> {
    if (rig !== undefined && this.host !== undefined) return rig.forward(this.host, 5432);
    const [published = ''] = await dockerLines('port', this.container, '5432/tcp');
    return { host: '127.0.0.1', port: Number(published.split(':').at(-1)) };
  }

  async #start({ network, rig }: FaultCluster, image: string): Promise<void> {
    const name = ['--name', this.container, '--hostname', this.container];
    const reach = rig === undefined ? ['--network', network, '--publish', '127.0.0.1::5432'] : ['--network', 'host'];
    const idle = ['--init', '--no-healthcheck', '--entrypoint', 'sleep', image, 'infinity'];
    await docker(...this.#engine, 'run', '--detach', ...name, ...reach, ...idle);
    const shell = [...this.#engine, 'exec', '--interactive', this.container, 'bash', '-c', initialize];
    await mustRun('docker', shell, { input: settings, deadline: startDeadline });
    const endpoint = await this.#endpoint(rig);
    const open = async () => openSession(endpoint, login, { patience });
    this.#open = open;
    await this.send([
      'CREATE TABLE published (id int PRIMARY KEY)',
      'CREATE TABLE flood (id int PRIMARY KEY, line text)',
      'CREATE PUBLICATION published FOR TABLE published, flood',
    ]);
    this.#writes = new SessionLoop({
      open,
      work: async ({ client }) => {
        if (this.#isResting) return;
        await client.query('INSERT INTO published VALUES ($1)', [this.#rows + 1]);
        this.#rows += 1;
      },
      pause: pace,
    });
  }

  async #subscribe(cluster: FaultCluster): Promise<void> {
    const primary = await cluster.primary();
    // no key: a row that comes twice must be seen, not refused
    await primary.query('CREATE TABLE published (id int)', [], inApplication);
    // not compressed, so that a line takes little room on the publisher and all of its length here
    await primary.query('CREATE TABLE flood (id int, line text STORAGE EXTERNAL)', [], inApplication);
    const connection = `host=${this.host?.address ?? this.container} user=${login.user} dbname=${login.database}`;
    const subscribe = `CREATE SUBSCRIPTION published CONNECTION '${connection}' PUBLICATION published`;
    await primary.query(subscribe, [], inApplication, startDeadline);
  }
}
