/** Runs verify's checks of the database shop on a PostgreSQL without a cluster around it, and on a standby of it. */
import { afterEach } from 'vitest';
import { checkDatabase } from '../../scripts/verify/database.js';
import { Estimate } from '../../scripts/verify/estimate.js';
import { Inspection, type InspectionTools } from '../../scripts/verify/inspection.js';
import { Jobs } from '../../scripts/verify/jobs.js';
import type { Server } from '../../scripts/verify/replay.js';
import { queryAt } from '../../scripts/catalog/session.js';
import { byHand, type useCatalogServer } from './catalog-server.js';
import { eventually, wide } from './eventually.js';
import { docker, run } from './shell.js';

export const inShop = { database: 'shop' };

/** What verify installs for its checks, besides extensions. */
export const installedSql = `
  select proname from pg_proc where proname ~ '^pgraft_verify' union select rolname from pg_roles where rolname ~ '^pgraft_verify'`;

export function useVerification({ container, endpoint, open, query }: ReturnType<typeof useCatalogServer>) {
  const standbyName = `${container}-standby`;
  let standbys: Server[] = [];

  afterEach(async () => {
    standbys = [];
    await run('docker', ['rm', '--force', '--volumes', standbyName]);
  });

  /**
   * Starts a standby that lasts until the end of the test.
   *
   * @param tamper a shell command that runs in the copy of the data before it is started
   */
  async function addStandby(image: string, tamper = 'true'): Promise<Server> {
    await docker(
      'exec',
      container,
      'sh',
      '-c',
      "echo 'host replication all all scram-sha-256' >>/tmp/data/pg_hba.conf",
    );
    await query(`drop role if exists copier; create role copier login replication password '${byHand}'`);
    await query('select pg_reload_conf()');
    const host = (await docker('exec', container, 'hostname', '-i')).trim().split(' ').at(-1) ?? '';
    const script = `pg_basebackup -d 'host=${host} user=copier password=${byHand}' -D /tmp/data -R -c fast --no-sync --no-manifest &&
      cd /tmp/data && ${tamper} && exec postgres -D /tmp/data -c listen_addresses='*' -c fsync=off`;
    const options = ['--detach', '--name', standbyName, '--publish', '127.0.0.1::5432', '--entrypoint', 'sh'];
    await docker('run', ...options, image, '-c', script);
    const port = Number((await docker('port', standbyName, '5432')).split(':').at(-1));
    const standby = { container: standbyName, endpoint: { ...endpoint, port } };
    await eventually('the standby', async () => queryAt(standby.endpoint, open)('select 1'), Boolean, wide);
    standbys = [standby];
    return standby;
  }

  /** @param meanwhile runs once the tools are installed, before the first table is checked */
  async function verify(meanwhile = async () => Promise.resolve()) {
    let running: Promise<void> | undefined;
    const replay: InspectionTools['replay'] = {
      async mark() {
        await (running ??= meanwhile());
        return String((await query<{ lsn: string }>('select pg_current_wal_flush_lsn() as lsn'))[0]?.lsn);
      },
      async reach(standby, lsn) {
        const replayed = async () =>
          queryAt(standby.endpoint, open)('select where pg_last_wal_replay_lsn() >= $1', { values: [lsn] });
        await eventually('the replay', replayed, (rows) => rows.length > 0, wide);
      },
      awaitCommitsOf: async () => Promise.resolve(),
    };
    const [stop, load] = [new AbortController(), { jobs: 1 }];
    const jobs = new Jobs(load, new Estimate(load, () => 0), stop);
    const inspection = new Inspection({ container, endpoint }, standbys, { replay, open, stop }, jobs);
    const [{ oid } = { oid: 0 }] = await query<{ oid: number }>("select oid from pg_database where datname = 'shop'");
    await checkDatabase(
      inspection,
      { name: 'shop', oid },
      {
        spared: [],
        position: { oid, begun: 0, open: {} },
        sizes: new Map(),
        progress: () => undefined,
        saveFindings: async () => Promise.resolve(),
      },
    );
    return { findings: inspection.findings, gaps: inspection.gaps, limits: inspection.limits };
  }

  return { addStandby, verify };
}
