/** How long nobody can write when the primary is killed, cut off or loses its machine, beside a kill on one machine. */
import { FaultCluster, type FaultServer } from '../../test/faults/fault-cluster.js';
import type { Fault } from '../../test/faults/fault.js';
import { kill } from '../../test/faults/verbs/containers.js';
import { disconnect } from '../../test/faults/verbs/network.js';
import { powerCut } from '../../test/faults/verbs/power.js';
import { issueCertificates } from '../../test/hosts/certificates.js';
import { openRig } from '../../test/hosts/rig.js';
import { chooseCases } from '../choose.js';
import type { Benchmark, Limits, Series } from '../kit.js';
import { damageOf } from '../outage/damage.js';
import { measureCase } from '../outage/measure.js';
import { PgraftSite } from '../outage/pgraft-site.js';
import { summarize } from '../statistics.js';

interface HostsCase {
  readonly name: string;
  readonly what: string;
  /** Seconds. @default - it is held against the same fault on one machine */
  readonly limit?: Limits;
  /** It needs loop disks, whose fsync is slower than that of the one machine's volumes. */
  readonly cutsPower?: true;
  fault(cluster: FaultCluster, primary: FaultServer): Fault;
}

const silent = { median: 2.2 };
/** Over the median on one machine. */
const mostSlower = 1.25;

const cases: readonly HostsCase[] = [
  { name: 'kill', what: 'docker kill of the primary', fault: (_, primary) => kill(primary) },
  { name: 'cut', what: "the primary's machine is cut off", limit: silent, fault: disconnect },
  {
    name: 'dead',
    what: "the primary's machine loses its power",
    limit: silent,
    cutsPower: true,
    fault: (cluster, primary) => powerCut(cluster, [primary]),
  },
];

export const hostsOutage: Benchmark = {
  name: 'hosts-outage',
  about: 'as outage, on three test hosts with TLS; a kill also on one machine',
  runs: 20,
  cases: cases.map(({ name }) => name),
  async measure({ runs, only, signal }) {
    const measure = async (label: string, cluster: FaultCluster, one: HostsCase) => {
      console.error(`  ${label}: ${one.what}`);
      const site = await PgraftSite.on(cluster, label);
      const { name, what, limit } = one;
      const fault = (_: unknown, primary: unknown) => one.fault(cluster, primary as FaultServer);
      try {
        const limited = limit !== undefined;
        const times = await measureCase(site, { name, what, limit: limit ?? {}, fault }, { runs, signal, limited });
        return [...times, ...(await damageOf(site, `${label}: ${what}`, { limited: true }))];
      } finally {
        await site.remove();
      }
    };
    const onHosts = async (one: HostsCase) => {
      const rig = await openRig(3, one.cutsPower ? { disk: { megabytes: 8_192, holds: 'volumes' } } : {});
      try {
        const { lines: tls } = await issueCertificates(rig);
        return await measure('three hosts', await FaultCluster.formOn(rig, { tls }), one);
      } finally {
        await rig.close();
      }
    };
    const series: Series[] = [];
    for (const one of chooseCases(cases, only)) {
      const spread = await onHosts(one);
      series.push(...spread);
      if (one.limit !== undefined) continue;
      const local = await measure('one machine', await FaultCluster.form(3), one);
      const what = `${one.what}: three hosts over one machine, of the medians`;
      series.push(...local, { what, unit: '×', limit: mostSlower, values: [outageIn(spread) / outageIn(local)] });
    }
    return series;
  },
};

function outageIn([gaps]: readonly Series[]): number {
  return summarize(gaps?.values ?? []).median;
}
