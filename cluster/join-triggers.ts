/** The triggers of the hook Join that no container shows, so that a rebuilt state needs the applied declaration. Pure. */
import type { HookCluster } from './hook-input.js';
import { isActive } from './hosts.js';
import { versionOfImage } from './image-tag.js';
import { oldestVersion } from './postgres-version.js';
import { maxConsumersIn, postgresConfLines, restartSettingsIn } from './settings/postgres.js';
import { tlsTrigger } from './tls.js';

/** An undefined value is no trigger. */
export function settingTriggers({
  reloadable,
  server,
  backup,
  heartbeat,
  tls,
  bindAddress,
  machines = [],
}: HookCluster): Record<string, string | undefined> {
  const names = machines.filter(isActive).flatMap(({ name }) => name ?? []);
  // the URLs in the credentials follow these, and the review tells which hosts they lose
  const clusterName = tls?.lacks === undefined && bindAddress !== 'machine' ? [] : (tls?.clusterName ?? []);
  const version = versionOfImage(server.image);
  return {
    // Join sends reloadable settings to the running servers
    settings: reloadable,
    // and checks that these have come into force, which a lowered limit may fail to
    restart: postgresConfLines(restartSettingsIn(server.environment)) || undefined,
    consumers: maxConsumersIn(server.environment)?.toString(),
    backup: backup && JSON.stringify(backup),
    heartbeat,
    tls: tls && tlsTrigger(tls),
    names: names.concat(clusterName).join() || undefined,
    lacks: tls?.lacks?.join(),
    // Join upgrades the data
    postgres: version === oldestVersion ? undefined : String(version),
  };
}
