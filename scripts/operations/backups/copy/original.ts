/** Finds out whom the original of a copy admits now. A copy is often made because it is down, so silence is no failure. */
import { catalogOf } from '../../../../cluster/catalog.js';
import type { ClusterSettings } from '../../../../cluster/settings/schema.js';
import { declarationRecord } from '../../../access/declaration-record.js';
import { runningServers } from '../../../access/docker.js';
import type { Live } from '../../../access/open.js';
import { readExistingCluster } from '../../../access/read.js';
import { askAccess } from '../../../access/server-access.js';
import { readServerRecords } from '../../../access/server-records.js';
import { answeringServers, primaryOf } from '../../../access/view.js';
import { queryOf } from '../../../catalog/session.js';
import { unlessInterrupted } from '../../../lib/errors.js';
import { declaredSettings } from '../../settings/declared-settings.js';
import { isAuthorityLine } from '../stored-authority.js';
import type { Original } from './admission.js';

export interface Clues {
  /** Those of this command. */
  readonly settings: ClusterSettings;
  /** Those in the code of the user's app. @default - there is none, or it fails */
  readonly ofApp?: ClusterSettings | undefined;
  /** The passwords and CAs in the archive. */
  readonly readStored: () => Promise<string[]>;
}

/** @throws UserError when the archive cannot be read; InterruptedError */
export async function readOriginal(live: Live, { settings, ofApp, readStored }: Clues): Promise<Original> {
  const { prefix, docker } = live;
  const [access, logins, applied] = await Promise.all([
    runningServers(prefix, docker)
      .then(async (servers) => askAccess(servers, docker, true))
      .catch(unlessInterrupted),
    readLoginNames(live).catch(unlessInterrupted),
    readServerRecords(prefix, docker)
      .then((records) => records.get(declarationRecord))
      .catch(unlessInterrupted),
  ]);
  // a server without rules may have lost them with its data, so that proves nothing
  const inForce = access?.newest?.policy;
  const code = ofApp ?? settings;
  const firewall = applied?.cluster.firewall ?? code.firewall;
  if (applied !== undefined) {
    const { cluster, catalog } = applied;
    const requiresTls = cluster.tls?.required ?? false;
    return {
      inForce,
      logins,
      catalog,
      isDeclared: true,
      requiresTls,
      firewall,
      postgresSettings: declaredSettings(cluster),
    };
  }
  const { tls, hosts, requireTls = hosts !== undefined, postgresSettings } = code;
  // the archive tells only that there was TLS, and not whether it was required
  const hadTls = ofApp === undefined && tls === undefined && !requireTls && (await readStored()).some(isAuthorityLine);
  const declared = { catalog: catalogOf(code), isDeclared: ofApp !== undefined, postgresSettings };
  return { inForce, logins, ...declared, firewall, requiresTls: requireTls || hadTls };
}

async function readLoginNames(live: Live): Promise<string[] | undefined> {
  const view = await readExistingCluster(live, { askEntryPoint: false });
  const endpoint = (primaryOf(view) ?? answeringServers(view)[0])?.endpoint;
  if (endpoint === undefined) return undefined;
  const query = queryOf(live, endpoint);
  const rows = await query<{ role: string }>(
    `select rolname as role from pg_roles
      where rolcanlogin and (rolsuper or rolconnlimit <> 0) and coalesce(rolvaliduntil, 'infinity') > now()`,
  );
  return rows.map(({ role }) => role);
}
