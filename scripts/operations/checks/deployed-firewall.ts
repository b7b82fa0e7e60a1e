/** Finds the networks that a failed deploy has taken out of Terraform's state. Read-only. */
import * as z from 'zod';
import { hookClusterSchema } from '../../../cluster/hook-input.js';
import { declarationRecord } from '../../access/declaration-record.js';
import type { ServerRecords } from '../../access/server-records.js';
import type { ClusterChanges } from '../../plan/changes.js';
import { networksOf } from '../../plan/firewall.js';

/** The rest may be of another version. */
const deployedFirewall = {
  name: declarationRecord.name,
  schema: z.object({ cluster: z.object({ firewall: hookClusterSchema.shape.firewall }) }),
};

/** Otherwise the next deploy from a shell without PGRAFT_FIREWALL would be Safe, and would open the ports. */
export async function withDeployedFirewall(
  changes: ClusterChanges,
  readRecords: () => Promise<Pick<ServerRecords, 'get'> | undefined>,
): Promise<ClusterChanges> {
  const { before, after } = changes.firewall;
  // networks in the code have a warning of their own, because the servers store them before the rules are set
  if (before !== 'unknown' || networksOf(after) !== undefined) return changes;
  const networks = networksOf((await readRecords())?.get(deployedFirewall)?.cluster.firewall);
  return networks === undefined ? changes : { ...changes, firewall: { before: networks, after } };
}
