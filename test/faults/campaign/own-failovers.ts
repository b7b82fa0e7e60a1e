/** A busy machine makes failovers that no round has asked for. They break a check's queries, which says nothing about the data. */
import { eventually } from '../../support/eventually.js';
import type { FaultCluster } from '../fault-cluster.js';

const attempts = 3;
const deadline = 120_000;

/** Repeats `work` if it has thrown and another promotion has taken place meanwhile. What it returns is final. */
export async function despiteFailovers<T>(cluster: Pick<FaultCluster, 'statuses'>, work: () => Promise<T>): Promise<T> {
  const promotion = async () => {
    const look = async () => (await cluster.statuses()).find((status) => status?.writable === true)?.promotion_term;
    return eventually('a primary', look, (term) => term !== undefined, deadline);
  };
  for (let attempt = 1; ; attempt += 1) {
    const before = await promotion();
    try {
      return await work();
    } catch (error) {
      if (attempt === attempts || (await promotion()) === before) throw error;
    }
  }
}
