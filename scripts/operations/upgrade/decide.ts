/** Decides whether an interrupted upgrade is finished or undone (safety.md R42). Pure. */
import { newestVersion, oldestVersion } from '../../../cluster/postgres-version.js';
import { dataVersionsIn, mayBeUpgraded, type DataVersion } from '../../access/data-versions.js';
import type { Observation } from '../../access/observation.js';

export type Decision =
  | { readonly kind: 'nothing' }
  /** These undo by themselves, unless a session that still runs takes them further. */
  | { readonly kind: 'wait'; readonly servers: readonly DataVersion[] }
  | { readonly kind: 'finish' | 'undo'; readonly servers: readonly DataVersion[] }
  | { readonly kind: 'stop'; readonly reason: string };

/** @param servers every volume that exists; a machine that is marked lost has none */
export function decide(servers: readonly DataVersion[]): Decision {
  const unready = servers.filter(({ marked, isReady }) => marked !== undefined && isReady !== true);
  if (unready.length > 0) return { kind: 'wait', servers: unready };
  const ready = servers.filter(({ isReady }) => isReady === true);
  const committed = servers.filter(({ version }) => version === newestVersion);
  const old = servers.filter(({ version }) => version === oldestVersion);
  if (committed.length > 0) {
    const returned = old.filter((server) => !ready.includes(server));
    if (returned.length > 0) return stop(mixedText(committed, returned));
    return ready.length === 0 ? { kind: 'nothing' } : { kind: 'finish', servers: ready };
  }
  const [primary, ...standbys] = ready[0]?.marked ?? [];
  if (primary === undefined) return { kind: 'nothing' };
  const isOld = (id: number) => old.some((server) => server.id === id);
  // the primary commits first, so none has if it has returned
  if (isOld(primary)) return { kind: 'undo', servers: ready };
  const silent = servers.filter(({ problem }) => problem !== undefined);
  if (silent.length > 0) {
    const causes = silent.map(({ volume, problem = '' }) => `${volume}: ${problem}`).join('; ');
    return stop(
      `a volume that cannot be read might already have data of PostgreSQL ${newestVersion} (${causes}); fix that, then deploy again`,
    );
  }
  // no transaction of the new version is acknowledged without a standby
  if (standbys.every(isOld)) return { kind: 'undo', servers: ready };
  return stop(
    `the volumes of its primary and of a standby are gone, and may have had writes of PostgreSQL ${newestVersion}; bring one of them back. ` +
      'To give those writes up, run "pgraft-node upgrade undo" in each remaining server',
  );
}

export function isUpgradeUnsettled(seen: Observation<'dataVersion'>): boolean {
  return mayBeUpgraded(seen.prefix, seen.objects) && decide(dataVersionsIn(seen)).kind !== 'nothing';
}

function mixedText(committed: readonly DataVersion[], returned: readonly DataVersion[]): string {
  const names = (servers: readonly DataVersion[]) => servers.map(({ volume }) => volume).join(', ');
  return (
    `${names(committed)} has data of PostgreSQL ${newestVersion}, and ${names(returned)} has gone on with ${oldestVersion}; ` +
    'remove the containers and volumes of the side that has not accepted the last writes, then deploy again'
  );
}

function stop(cause: string): Decision {
  return {
    kind: 'stop',
    reason: `an interrupted upgrade of PostgreSQL can be neither finished nor undone safely: ${cause}`,
  };
}
