/** Backups of a cluster that is broken: where they go, and what a restore of them has. */
import { randomBytes } from 'node:crypto';
import type { Archive } from '../../scripts/state/archives.js';
import { recoveryTargetLine, type RecoveryTarget } from '../../scripts/operations/backups/recovery-target.js';
import { archiveLines, backupLines } from '../../scripts/operations/backups/backup-settings.js';
import { backupProblems } from '../../scripts/status/backup-lines.js';
import { readInfo } from '../../scripts/status/backups.js';
import type { BackupsView } from '../../scripts/access/view-details.js';
import { withLive, type Live } from '../../scripts/access/open.js';
import { readStatus } from '../../scripts/status/read-status.js';
import { eventually } from '../support/eventually.js';
import { ensureImage } from '../support/image.js';
import { major } from '../support/postgres-version.js';
import { docker, mustRun } from '../support/shell.js';
import { findDuplicated, findLost, rangesQuery, type Acknowledged, type Range } from '../support/write-record.js';
import type { FaultCluster, FaultServer } from './fault-cluster.js';

const deadline = 300_000;
const data = `/var/lib/postgresql/${major}/main.restored`;

/** The socket is the only way in. */
const ask = `
  pg_ctl --silent --wait --log /tmp/log --pgdata ${data} --options "-c listen_addresses= -c shared_preload_libraries=" start >&2
  psql -XAt --host /var/run/postgresql --username postgres --dbname app --set ON_ERROR_STOP=1`;

export class Store {
  readonly #archive: Archive = { name: 'archive', encryption: randomBytes(16).toString('hex') };

  private constructor(
    private readonly cluster: FaultCluster,
    private readonly waiting: number | undefined,
  ) {}

  /** @param waiting MiB of WAL that may wait while it takes none */
  static async open(cluster: FaultCluster, waiting?: number): Promise<Store> {
    const store = new Store(cluster, waiting);
    cluster.alsoTell = async (server) => store.tell(server);
    await Promise.all(cluster.servers.map(async (server) => store.tell(server)));
    // whoever was told before it was the primary has not opened it
    await store.backUp();
    return store;
  }

  /** As a deploy does it, also to a server that has lost its volume. */
  async tell({ container }: FaultServer, schedule = 'never'): Promise<void> {
    const lines = backupLines(this.#archive, { schedule, days: 7, waiting: this.waiting });
    const args = ['exec', '--interactive', container, 'pgraft-node', 'backup-settings'];
    await mustRun('docker', args, { input: lines.map((line) => `${line}\n`).join(''), deadline });
  }

  async backUp(): Promise<void> {
    const primary = await this.cluster.primary();
    await mustRun('docker', ['exec', primary.container, 'pgraft-node', 'backup'], { deadline });
    if (readInfo(await primary.exec('pgraft-node', 'backups')).made.length === 0) throw new Error('there is no backup');
  }

  /** Wait until the archive has what is written until now. */
  async catchUp(limit = deadline): Promise<void> {
    const primary = await this.cluster.primary();
    await primary.query('SELECT pg_current_xact_id()');
    const [end] = await primary.query<{ segment: string }>('SELECT pg_walfile_name(pg_switch_wal()) AS segment');
    const look = async () => {
      const [row] = await primary.query<{ last: string | null }>(
        'SELECT last_archived_wal AS last FROM pg_stat_archiver',
      );
      return row?.last ?? '';
    };
    await eventually(
      `segment ${end?.segment ?? ''} in the archive`,
      look,
      (last) => last >= (end?.segment ?? ''),
      limit,
    );
  }

  /** As the commands reach the cluster. */
  async withLive<T>(work: (live: Live) => Promise<T>): Promise<T> {
    return withLive({ prefix: this.cluster.store.replace(/-backups$/, '') }, work);
  }

  /** What npm run status knows of the backups. */
  async status(): Promise<BackupsView & { problems: string[] }> {
    const view = await eventually(
      'the status',
      async () => this.withLive(readStatus),
      (seen) => seen?.backups !== undefined,
      30_000,
    );
    if (view?.backups === undefined) throw new Error('the status has no backups');
    return { ...view.backups, problems: backupProblems(view) };
  }

  /** A command of pgraft-node on the primary. @returns its error, or nothing */
  async attempt(...command: string[]): Promise<string> {
    const { status, stderr } = (await this.cluster.primary()).node.attempt(['pgraft-node', ...command]);
    return status === 0 ? '' : stderr || `status ${String(status)}`;
  }

  /** A script in the directory that has the archive. */
  async change(script: string): Promise<string> {
    return (await this.cluster.primary()).exec('bash', '-ec', `cd /var/lib/pgbackrest; ${script}`);
  }

  /** It takes nothing, and gives nothing. */
  async goAway(): Promise<void> {
    await this.#inVolume('chmod 0 archive');
  }

  async comeBack(): Promise<void> {
    await this.#inVolume('chmod 750 archive');
  }

  /** Rows of table `writes` at that moment. */
  async rowsAt(moment: RecoveryTarget): Promise<Range[]> {
    const [present] = await this.answersAt<[Range[]]>(moment, [rangesQuery]);
    return present;
  }

  /** The rows of each query, in the database app of one restore to that moment. */
  async answersAt<Answers extends unknown[][]>(
    moment: RecoveryTarget,
    queries: { readonly [Index in keyof Answers]: string },
  ): Promise<Answers> {
    const input = queries.map((query) => `SELECT coalesce(jsonb_agg(q), '[]') FROM (${query}) AS q;\n`).join('');
    return this.#restored(moment, async (volume) => {
      const options = ['--rm', '--interactive', '--network', 'none', '--volume', `${volume}:/var/lib/postgresql`];
      const args = ['run', ...options, '--entrypoint', 'bash', ensureImage(), '-ec', ask];
      const lines = (await mustRun('docker', args, { input, deadline })).stdout.trim().split('\n');
      return JSON.parse(`[${lines.join(',')}]`) as Answers;
    });
  }

  /** The newest moment, and nobody looks at it. */
  async restoreOnly(): Promise<void> {
    await this.#restored({ kind: 'latest' }, async () => Promise.resolve());
  }

  async #restored<T>(moment: RecoveryTarget, look: (volume: string) => Promise<T>): Promise<T> {
    const volume = `${this.cluster.store}-restored`;
    const input = [...archiveLines(this.#archive), recoveryTargetLine(moment)].map((line) => `${line}\n`).join('');
    const options = ['--rm', '--interactive', '--network', 'none', '--volume', `${volume}:/var/lib/postgresql`];
    const from = ['--volume', `${this.cluster.store}:/var/lib/pgbackrest:ro`];
    try {
      await mustRun('docker', ['run', ...options, ...from, ensureImage(), 'restore'], { input, deadline });
      return await look(volume);
    } finally {
      await docker('volume', 'rm', '--force', volume);
    }
  }

  /** A sentence for each row that a restore to now lacks, or has twice. */
  async missing(acknowledged: readonly Acknowledged[]): Promise<string[]> {
    await this.catchUp();
    return missingInBackup(acknowledged, await this.rowsAt({ kind: 'latest' }));
  }

  async #inVolume(script: string): Promise<void> {
    const options = ['--rm', '--network', 'none', '--user', 'root', '--workdir', '/store'];
    await docker(
      'run',
      ...options,
      '--volume',
      `${this.cluster.store}:/store`,
      '--entrypoint',
      'sh',
      ensureImage(),
      '-ec',
      script,
    );
  }
}

/** A sentence for each row that is not `present`, or twice. */
export function missingInBackup(acknowledged: readonly Acknowledged[], present: readonly Range[]): string[] {
  return [
    ...findLost(acknowledged, present).map(
      ({ id, server }) => `the backup misses row ${id}, acknowledged by node ${server}`,
    ),
    ...findDuplicated(present).map(
      ({ first, last, rows }) => `the backup has ${rows} rows for ids ${first} to ${last}`,
    ),
  ];
}
