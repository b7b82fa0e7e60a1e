/** The names that a running cluster answers to: its certificate decides, and not what this checkout declares. */
import { firstIn, namesMissing } from '../../../cluster/certificates.js';
import { namingOf, type Naming } from '../../../cluster/client-hosts.js';
import type { ClusterObjects, Docker } from '../../access/docker.js';
import { readServerRecords, RecordsUnansweredError } from '../../access/server-records.js';
import type { TlsState } from '../../state/tls-state.js';
import { declarationRecord } from '../../access/declaration-record.js';

/** @param state undefined without TLS */
export async function readNaming(
  { prefix, docker }: { readonly prefix: string; readonly docker: Docker },
  { poolers = [], machines = [] }: ClusterObjects,
  state: TlsState | undefined,
): Promise<Naming> {
  if (state === undefined) return namingOf(undefined);
  const leaf = firstIn(state.certificate);
  const has = (host: string) => namesMissing(leaf, [host]).length === 0;
  const isOnMachines = poolers.some(({ postgres }) => machines.some(({ address }) => address === postgres?.host));
  // no other cluster has its name in a URL, and reading it takes time
  if (state.authorityKey !== undefined && !isOnMachines) return { has };
  try {
    const applied = (await readServerRecords(prefix, docker)).get(declarationRecord);
    return { has, clusterName: applied?.cluster.tls?.clusterName };
  } catch (error) {
    if (!(error instanceof RecordsUnansweredError)) throw error;
    console.error(`this URL may lack the cluster's DNS name: ${error.message}`);
    return { has };
  }
}
