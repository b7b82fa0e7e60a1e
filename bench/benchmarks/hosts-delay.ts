/** Whether distance is ever taken for a dead primary, and what it costs a commit. */
import { FaultCluster } from '../../test/faults/fault-cluster.js';
import { asSuperuser } from '../../test/faults/write-alone.js';
import { issueCertificates } from '../../test/hosts/certificates.js';
import { openRig, type TestHost } from '../../test/hosts/rig.js';
import { roundTrips } from '../../test/hosts/rig/round-trip.js';
import { chooseCases } from '../choose.js';
import type { Benchmark, Series } from '../kit.js';
import { underWrites, watchForFailovers } from './false-failover.js';

/** Milliseconds from one host to another, so half of a round trip. */
const cases = [5, 40].map((delay) => ({ name: `${delay}ms`, delay }));
const samples = 200;

export const hostsDelay: Benchmark = {
  name: 'hosts-delay',
  about:
    'three test hosts 5 and 40 ms apart, side by side: no failover, and the time of a commit beside the round trip',
  runs: 1,
  cases: cases.map(({ name }) => name),
  heeds: ['minutes'],
  async measure({ runs, only, minutes = 15, signal }) {
    const series: Series[] = [];
    for (let run = 0; run < runs; run += 1) {
      const measured = chooseCases(cases, only).map(async ({ delay }) => measureAt(delay, minutes, signal));
      // each closes its rig, also if the other fails
      await Promise.allSettled(measured);
      series.push(...(await Promise.all(measured)).flat());
    }
    return series;
  },
};

async function measureAt(delay: number, minutes: number, signal: AbortSignal): Promise<Series[]> {
  const rig = await openRig(3);
  try {
    // a packet crosses the links of two hosts
    for (const host of rig.hosts) await host.delay(delay / 2);
    const cluster = await FaultCluster.formOn(rig, { tls: (await issueCertificates(rig)).lines });
    const series = await underWrites(cluster, async (load) => [
      ...(await watchForFailovers(cluster, load, minutes * 60_000, signal)),
      ...(await commitTimes(cluster)),
    ]);
    return series.map((one) => ({ ...one, what: `${delay} ms apart, ${minutes} min: ${one.what}` }));
  } finally {
    await rig.close();
  }
}

/** Of a client on the primary itself, so that its own way adds nothing. */
async function commitTimes(cluster: FaultCluster): Promise<Series[]> {
  const primary = await cluster.primary();
  const [from, to] = [primary, ...cluster.others(primary)].map(({ host }) => host) as [TestHost, TestHost];
  const inserts = Array.from({ length: samples }, () => 'INSERT INTO timed VALUES (1)');
  const output = await asSuperuser(primary, 'CREATE TABLE timed (id int)', '\\timing on', ...inserts);
  const commits = [...output.matchAll(/^Time: ([\d.]+) ms/gm)].map(([, time]) => Number(time));
  return [
    { what: 'round trip', unit: 'ms', values: await roundTrips(from, to, samples) },
    { what: 'commit of one row', unit: 'ms', values: commits },
  ];
}
