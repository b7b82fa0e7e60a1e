/** What TLS costs: pgbench on two clusters of three test hosts, one of them in plaintext, in turns. */
import { application, FaultCluster, type FaultServer } from '../../test/faults/fault-cluster.js';
import { whole } from '../../test/faults/verify.js';
import { asSuperuser } from '../../test/faults/write-alone.js';
import { issueCertificates } from '../../test/hosts/certificates.js';
import { openRig, type Rig } from '../../test/hosts/rig.js';
import { docker } from '../../test/support/shell.js';
import { inTurns, type Benchmark, type Series } from '../kit.js';
import { tpsIn } from '../pooled-cluster.js';
import { summarize } from '../statistics.js';

const scale = 5;
const clients = 8;
/** Of each turn. */
const seconds = 10;
const deadline = 120_000;

const loads = [
  { what: 'writes', options: [] },
  { what: 'reads', options: ['--select-only'] },
  { what: 'reads with a new connection each', options: ['--select-only', '--connect'] },
];

interface Side {
  readonly cluster: FaultCluster;
  readonly sslMode: 'require' | 'disable';
}

export const tls: Benchmark = {
  name: 'tls',
  about: `pgbench, scale ${scale}, ${clients} clients, ${seconds} s, on three test hosts with and without TLS, in turns`,
  runs: 4,
  async measure({ runs, signal }) {
    const rigs: Rig[] = [];
    const form = async (sslMode: Side['sslMode']): Promise<Side> => {
      const rig = await openRig(3);
      rigs.push(rig);
      const lines = sslMode === 'require' ? (await issueCertificates(rig)).lines : undefined;
      const side = { cluster: await FaultCluster.formOn(rig, { tls: lines }), sslMode };
      await whole(side.cluster, deadline);
      await pgbench(side, '--initialize', '--quiet', `--scale=${scale}`);
      return side;
    };
    try {
      const [plain, encrypted] = [await form('disable'), await form('require')];
      const series: Series[] = [];
      for (const { what, options } of loads) {
        const [without, within]: [number[], number[]] = [[], []];
        for (const { side } of inTurns([plain, encrypted], runs)) {
          signal.throwIfAborted();
          const output = await pgbench(side, '-n', `--client=${clients}`, '--jobs=2', `--time=${seconds}`, ...options);
          (side === plain ? without : within).push(tpsIn(output));
        }
        const ratio = summarize(within).median / summarize(without).median;
        series.push(
          { what: `${what}: plaintext`, unit: 'tps', values: without },
          { what: `${what}: TLS`, unit: 'tps', values: within },
          { what: `${what}: TLS over plaintext, of the medians`, unit: '×', values: [ratio] },
        );
      }
      return series;
    } finally {
      for (const rig of rigs) await rig.close();
    }
  },
};

/** From a standby's machine, after a checkpoint, so that no turn pays for the one before. */
async function pgbench({ cluster, sslMode }: Side, ...options: string[]): Promise<string> {
  const primary = await cluster.primary(deadline);
  const [{ node, container }] = cluster.others(primary) as [FaultServer];
  await asSuperuser(primary, 'CHECKPOINT');
  const { user, password, database } = application;
  const target = `host=${primary.node.address} user=${user} dbname=${database} sslmode=${sslMode}`;
  return docker(...node.engine, 'exec', '--env', `PGPASSWORD=${password}`, container, 'pgbench', ...options, target);
}
