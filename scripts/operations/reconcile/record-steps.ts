/** The steps that store the version, the declaration and the heartbeat's URL on the servers. */
import { programVersion } from '../../../base/version.mjs';
import { declarationRecord } from '../../access/declaration-record.js';
import {
  changeServerRecords,
  isRecorded,
  recordsIfKnown,
  recordsIn,
  type ServerRecords,
} from '../../access/server-records.js';
import { isPassive } from '../../access/site.js';
import { isRefusal } from '../../lib/errors.js';
import { reportFirstCall, warnOfFailedCall } from '../settings/first-call.js';
import { applyHeartbeat, heartbeatChangeIn } from '../settings/heartbeat-url.js';
import { appliedOf } from '../shared/declaration.js';
import { hasRemovedRoles, removedRolesIn, writeRemovedRoles } from '../shared/removed-roles.js';
import type { Run, Work } from '../shared/step.js';
import { isVersionRecorded, recordVersion } from '../shared/version.js';

export const version: Work = {
  reads: ['version'],
  // a repair by a newer program must not lock out the version that deploys the cluster
  isDue: ({ cluster, storedBy, seen }) =>
    (storedBy === undefined || storedBy === programVersion()) && !isVersionRecorded(cluster, seen),
  async apply(run) {
    await recordVersion(run.cluster, run);
    return ['version'];
  },
};

export const declaration: Work = {
  isDue(run) {
    if (run.storedBy !== undefined) return false;
    if (!isRecorded(run.seen, declarationRecord, appliedOf(run))) return true;
    const records = recordsIn(run.seen);
    return !hasRemovedRoles(records, removedIn(run, records));
  },
  async apply(run) {
    await changeServerRecords(run.cluster.prefix, run.docker, async (records, write) => {
      // first, because only the former declaration names them
      await writeRemovedRoles(records, write, removedIn(run, records));
      await write(declarationRecord, appliedOf(run));
    });
    return ['records'];
  },
};

/** The roles of a standby cluster are its source's, and its promotion must not lock any of them out. */
function removedIn({ site = {}, catalog }: Run, records: ServerRecords): string[] {
  return isPassive(site) ? [] : removedRolesIn(records, catalog);
}

export const heartbeat: Work = {
  isDue({ cluster, seen }) {
    if (recordsIfKnown(seen) === undefined) return true;
    const { refusal, change } = heartbeatChangeIn(cluster, seen);
    return refusal !== undefined || change !== undefined;
  },
  async apply(run) {
    run.hasNewUrl = await applyHeartbeat(run.cluster, run).catch((error: unknown) => {
      // a mistake in a variable must not keep `start` from the repairs that follow
      if (run.hook !== undefined || !isRefusal(error)) throw error;
      run.report.note(`warning: ${error.message}`);
      return false;
    });
    return ['records'];
  },
};

export const firstCall: Work = {
  isDue: ({ cluster, hook, hasNewUrl }) =>
    hasNewUrl === true || (hook !== undefined && cluster.heartbeat !== undefined),
  async apply(run) {
    if (run.hasNewUrl === true) {
      await reportFirstCall(run);
      // it may be from before the first call
      run.healthy = undefined;
    } else await warnOfFailedCall(run);
    return ['view'];
  },
};
