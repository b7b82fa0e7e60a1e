/** A copy of a lost cluster's store, to be damaged and restored from. */
import { backupsVolume } from '../../../cluster/topology.js';
import type { RecoveryTarget } from '../../../scripts/operations/backups/recovery-target.js';
import { lineReport } from '../../../scripts/lib/report.js';
import { restoreData, type RestoreDataOptions } from '../../../scripts/operations/backups/restore-data.js';
import { ensureImage } from '../../support/image.js';
import { major } from '../../support/postgres-version.js';
import { docker, run } from '../../support/shell.js';
import type { LostCluster } from './lost-cluster.js';

export const latest: RecoveryTarget = { kind: 'latest' };

/** What `rows()` gives for the rows from 1 to `last`. */
export const upTo = (last: number) => Array.from({ length: last }, (_, index) => index + 1).join(',');

let copies = 0;

export class StoreCopy {
  /** Of all restores from this copy. */
  readonly warnings: string[] = [];
  readonly #name: string;
  readonly #data: string;
  readonly #image = ensureImage();

  private constructor(private readonly lost: LostCluster) {
    copies += 1;
    this.#name = `${lost.prefix}-${copies}`;
    this.#data = `${this.#name}-data`;
  }

  /** The volumes are in memory, because a restore syncs a thousand files. An idle container keeps them mounted. */
  static async use(lost: LostCluster, work: (copy: StoreCopy) => Promise<void>): Promise<void> {
    const copy = new StoreCopy(lost);
    const store = backupsVolume(copy.#name);
    const inMemory = ['--opt', 'type=tmpfs', '--opt', 'device=tmpfs', '--opt', 'o=uid=999,gid=999'];
    try {
      await Promise.all([store, copy.#data].map(async (name) => docker('volume', 'create', ...inMemory, name)));
      await docker(
        ...['run', '--detach', '--name', copy.#name, '--network', 'none', '--no-healthcheck', '--entrypoint', 'sleep'],
        ...['--volume', `${backupsVolume(lost.prefix)}:/original:ro`, '--volume', `${store}:/store`],
        ...['--volume', `${copy.#data}:/var/lib/postgresql`, copy.#image, 'infinity'],
      );
      await docker('exec', copy.#name, 'cp', '-a', `/original/${lost.archive.name}`, '/store');
      await work(copy);
    } finally {
      await run('docker', ['rm', '--force', copy.#name]);
      await run('docker', ['volume', 'rm', '--force', store, copy.#data]);
    }
  }

  /** Runs bash in the archive's directory. A pattern that matches no file fails. */
  async bash(script: string): Promise<string> {
    const directory = `/store/${this.lost.archive.name}`;
    return docker('exec', '--workdir', directory, this.#name, 'bash', '-O', 'failglob', '-ec', script);
  }

  async restore(moment: RecoveryTarget, more: Pick<RestoreDataOptions, 'allowPartial' | 'archived'> = {}) {
    return restoreData({ ...this.#options(moment), volume: this.#data, ...more });
  }

  async rehearse() {
    return restoreData(this.#options(latest));
  }

  async rows(): Promise<string> {
    return this.ask("SELECT string_agg(n::text, ',' ORDER BY n) FROM numbers");
  }

  /** In the restored data. */
  async ask(query: string, database = 'postgres'): Promise<string> {
    const control = `pg_ctl --silent --pgdata /var/lib/postgresql/${major}/main.restored`;
    const script = `${control} --log /tmp/log --options '-c listen_addresses=' start
      trap '${control} stop' EXIT
      psql -XAt --dbname "$2" --command "$1"`;
    return docker('exec', this.#name, 'bash', '-ec', script, 'ask', query, database);
  }

  #options(moment: RecoveryTarget): RestoreDataOptions {
    return {
      archive: this.lost.archive,
      prefix: this.#name,
      moment,
      server: { image: this.#image, environment: [] },
      report: lineReport((line) => line.startsWith('warning: ') && this.warnings.push(line)),
      end: new AbortController().signal,
    };
  }
}
