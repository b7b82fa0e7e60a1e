/** A cluster under writes, as consumers of its changes and its operator see it. */
import type { SlotsView } from '../../../scripts/access/view-details.js';
import type { Context } from '../../support/cluster-project.js';
import { eventually } from '../../support/eventually.js';
import { docker } from '../../support/shell.js';
import { WrittenCluster } from '../../support/written-cluster.js';

export const clients = 4;
export const deadline = 120_000;

/** What every cluster of these tests has. */
export const common = { nodes: 3, pooler: true, roles: { cdc: { replication: true, readOnly: ['app'] } } };

interface Status {
  readonly healthy: boolean;
  readonly problems: readonly string[];
  readonly remarks: readonly string[];
  readonly logicalSlots?: SlotsView;
}

export class Site {
  private constructor(
    readonly cluster: WrittenCluster,
    /** Of the session address, for a role that may replicate and read. */
    readonly url: string,
  ) {}

  static async open(context: Context): Promise<Site> {
    const cluster = await WrittenCluster.open(context, { clients, pace: 50 });
    try {
      const { status, stdout, output } = await cluster.project.npm(
        'url',
        '--session',
        '--role',
        'cdc',
        '--database',
        'app',
      );
      if (status !== 0) throw new Error(output);
      return new Site(cluster, stdout.trim());
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  async status(): Promise<Status> {
    return JSON.parse((await this.cluster.project.npm('status', '--json')).stdout) as Status;
  }

  /** Waits until status says that the cluster is healthy, and that exactly these slots would survive a failover. */
  async untilSurviving(names: readonly string[]): Promise<void> {
    const look = async () => {
      const { problems, logicalSlots } = await this.status();
      return { problems, slots: logicalSlots?.slots.map(({ name, survives, active }) => ({ name, survives, active })) };
    };
    const isSafe = ({ problems, slots }: Awaited<ReturnType<typeof look>>) =>
      problems.length === 0 &&
      slots?.length === names.length &&
      slots.every(({ name, survives }) => survives === true && names.includes(name));
    await eventually('every slot to survive a failover', look, isSafe, deadline);
  }

  /** Kills the primary, and starts it again once another has taken over. @returns its name, when it streams again */
  async failOver(before?: (primary: string) => Promise<void>): Promise<string> {
    const { project, names } = this.cluster;
    const former = await project.primary();
    await before?.(former);
    await docker('kill', project.container(former));
    await eventually('another primary', async () => project.primary(), Boolean, deadline);
    await docker('start', project.container(former));
    const confirming = "select count(*) from pg_stat_replication where state = 'streaming' and sync_state = 'quorum'";
    const isAll = (count: string) => Number(count) === names.length - 1;
    await eventually(`${former} to stream`, async () => project.sqlAtPrimary(confirming), isAll, deadline);
    return former;
  }

  /** Stops the primary's streams to its standbys, until each client waits with a commit that only the primary has. */
  async strandCommits(primary: string): Promise<void> {
    const { project } = this.cluster;
    const senders = await project.sql(primary, "select pid from pg_stat_replication where sync_state = 'quorum'");
    await docker('exec', project.container(primary), 'bash', '-c', 'kill -STOP "$@"', '-', ...senders.split('\n'));
    const waiting = `select count(*) from pg_stat_activity
      where usename = 'app' and state = 'active' and query_start < now() - interval '300 ms'`;
    const isAll = (count: string) => Number(count) >= clients;
    await eventually('the commits to wait', async () => project.sql(primary, waiting), isAll, deadline);
  }

  /** Ids of the acknowledged rows, from `first` on. */
  acknowledged(first = 1): number[] {
    return this.cluster.load.acknowledgedWrites().flatMap(({ id }) => (id >= first ? [id] : []));
  }

  /** Ids of the rows that the cluster has. */
  async present(): Promise<Set<number>> {
    const ids = await this.cluster.project.sqlAtPrimary('select id from writes', 'app');
    return new Set(ids.split('\n').map(Number));
  }
}
