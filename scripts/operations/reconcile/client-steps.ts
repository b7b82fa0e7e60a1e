/** The steps that decide who may log in: access rules, roles and databases, certificates, and credentials volumes. */
import { declaredPolicy, hasRules } from '../../../cluster/access.js';
import { readProtection } from '../../access/protection.js';
import { accessIn } from '../../access/server-access.js';
import { readServerRecords, recordsIfKnown, type ServerRecords } from '../../access/server-records.js';
import { findTls } from '../../access/server-tls.js';
import { applyCatalog } from '../../catalog/apply.js';
import { nothingDeclared } from '../../catalog/removed-roles.js';
import { enforceCertificates, usesCertificates } from '../access/client-authorities.js';
import { enforceAccess } from '../access/enforce.js';
import { hasCredentials, updateCredentialsAuthority } from '../credentials/write-credentials.js';
import { renewCredentials } from '../recovery/settle-passwords.js';
import { forgetRemovedRoles, hasRemovedRoles, removedRolesIn } from '../shared/removed-roles.js';
import type { Run, Work } from '../shared/step.js';

/** Rules that are stored are sent again, because no file shows that they are in force, or that refused sessions have ended. */
export const access: Work = {
  reads: ['access'],
  isDue(run) {
    const { held, silent, newest } = heldAccess(run);
    const hasNone = silent.length === 0 && newest === undefined && !held.some(({ isClosed }) => isClosed);
    return !hasNone || hasRules(declaredPolicy(run.catalog));
  },
  async apply(run) {
    await enforceAccess(run);
    return ['access'];
  },
};

export const certificates: Work = {
  reads: ['access'],
  isDue(run) {
    const { held, newest } = heldAccess(run);
    return (
      run.cluster.tls !== undefined && (held.length === 0 || (newest !== undefined && usesCertificates(newest.policy)))
    );
  },
  async apply(run) {
    await enforceCertificates(run);
    return ['access'];
  },
};

function heldAccess({ cluster, seen }: Run) {
  return accessIn(
    seen,
    cluster.nodes.map(({ container }) => container),
  );
}

/** Only the hook's declaration has databases to drop, since only a deploy is reviewed. */
export const catalog: Work = {
  isDue(run) {
    const records = recordsIfKnown(run.seen);
    return records === undefined || wantedCatalog(run, records) !== undefined;
  },
  async apply(run) {
    const { cluster, docker, report, withLive } = run;
    const records = await readServerRecords(cluster.prefix, docker);
    const declared = wantedCatalog(run, records);
    if (declared === undefined) return [];
    const mayDrop =
      declared.drop.length > 0 &&
      !cluster.protectData &&
      (await readProtection(cluster.prefix, docker)).held.length === 0;
    await withLive(async (live) => applyCatalog(declared, live, report, !mayDrop));
    if (hasRemovedRoles(records, [])) return ['view'];
    await forgetRemovedRoles(cluster.prefix, docker);
    return ['view', 'records'];
  },
};

/** Undefined if there is nothing to apply. */
function wantedCatalog({ hook, catalog: declared, isRestored }: Run, records: ServerRecords) {
  const removed = isRestored === true ? [] : removedRolesIn(records, declared);
  const due = hook === 'version' ? undefined : declared;
  return due === undefined && removed.length === 0 ? undefined : { ...(due ?? nothingDeclared), removed };
}

export const authority: Work = {
  isDue: ({ cluster }) => cluster.tls !== undefined,
  async apply({ cluster: { prefix, server }, docker }) {
    if (!(await hasCredentials(prefix, docker))) return [];
    const { state } = await findTls(prefix, docker);
    if (state !== undefined) await updateCredentialsAuthority({ prefix, image: server.image }, state, docker);
    return [];
  },
};

/** The credentials volumes do not have the cluster's label, so no observation lists them. */
export const credentials: Work = {
  isDue: () => true,
  async apply({ site, catalog: declared, report, withLive }) {
    const isFollowing = site?.following !== undefined;
    await withLive(async (live) => renewCredentials(live, declared, report, { isFollowing }));
    return [];
  },
};
