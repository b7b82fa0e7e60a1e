/** Finds changes that leave the cluster with less backup, protection or durability than it has. Pure. */
import { shownName, type Catalog } from '../../cluster/catalog.js';
import { archivingSettings } from '../../cluster/settings/backup.js';
import type { Change } from '../catalog/changes.js';
import { describeChange } from '../catalog/describe.js';
import type { Attributes } from '../catalog/existing.js';
import { lessBackup } from './backups.js';
import { settingChanges, unset } from './causes.js';
import { logicalChange, type ClusterChanges } from './changes.js';

/** One sentence for each, with the old and the new value. */
export function weakenings(changes: ClusterChanges): string[] {
  const { backups, protection, nodes, reloads, cutOff, edits } = changes;
  // each server has the same causes
  const settings = new Map(
    settingChanges([...reloads, ...nodes.flatMap(({ causes }) => causes)]).map((change) => [change.name, change]),
  );
  // backups bring their archive_timeout, and take it along
  if (backups !== undefined && backups.after === undefined) settings.delete('archive_timeout');
  return [
    ...(backups === undefined ? [] : lessBackup(backups)),
    ...(protection.before && !protection.after
      ? ['protectData goes from true to false: from then on an edit can delete the data.']
      : []),
    ...(edits.made.some(({ setting, to }) => setting === 'heartbeat' && to === unset)
      ? ['heartbeat is turned off: its receiver raises the alarm, and hears of no later fault.']
      : []),
    ...(logicalChange(nodes) === 'off'
      ? ['logicalReplication goes from true to false: consumers of changes can no longer rely on a slot.']
      : []),
    ...[...settings.values()].flatMap(({ name, from, to }) => {
      const effect = effectOf(name, from, to);
      return effect === undefined ? [] : [`${name} goes from ${from ?? 'unset'} to ${to ?? 'unset'}: ${effect}.`];
    }),
    ...cutOff,
  ];
}

/**
 * Undefined unless `change` takes something that clients may be using. What a deploy gives is judged in widening.ts.
 *
 * @param deployed the roles that were declared before; the others' settings were made by hand
 */
export function catalogWeakening(change: Change, deployed: Catalog['roles']): string | undefined {
  const when = (holds: boolean) => (holds ? describeChange(change) : undefined);
  switch (change.kind) {
    case 'alter-role':
      // reviewRemovedRoles() has a warning of its own
      return when(change.isRemoved !== true && takesRights(change.from, change.to));
    case 'set':
      return change.name === 'synchronous_commit' && !/^(on|t.*|y.*|1|remote_apply)$/i.test(change.to)
        ? `a failover can lose the commits of ${shownName(change.role)}, whose synchronous_commit is ${change.to}`
        : when(effectOf(change.name, change.from, change.to) !== undefined);
    case 'reset':
      return when(!deployed.some(({ name }) => name === change.role));
    case 'restrict-database':
      return when(change.rights.length > 0);
    case 'change-inherit':
      return when(!change.inherit);
    case 'revoke':
    case 'change-login':
    case 'remove-password':
    case 'move-extension':
    case 'update-extension':
    case 'unshare':
    case 'close-partitions':
    case 'change-owner':
      return describeChange(change);
    case 'create-group':
    case 'create-role':
    case 'grant':
    case 'set-password':
    case 'create-database':
    case 'create-extension':
    case 'share-extension':
    case 'share-rows':
    case 'share-tables':
    case 'drop-database':
      return undefined;
  }
}

function takesRights(from: Partial<Attributes>, to: Partial<Attributes>): boolean {
  const limit = ({ connectionLimit = -1 }: Partial<Attributes>) => (connectionLimit < 0 ? Infinity : connectionLimit);
  return Object.values(to).includes(false) || limit(to) < limit(from);
}

interface Switch {
  readonly byDefault: boolean;
  /** The position that weakens the cluster. */
  readonly weak: boolean;
  readonly effect: string;
}

/** Those that could lose acknowledged writes, such as fsync, belong to the cluster and never get here. */
const switches: Readonly<Record<string, Switch>> = {
  zero_damaged_pages: { byDefault: false, weak: true, effect: 'the rows of a damaged page are silently destroyed' },
  ignore_checksum_failure: { byDefault: false, weak: true, effect: 'damaged pages are used, and their damage spreads' },
  allow_system_table_mods: { byDefault: false, weak: true, effect: 'a statement can damage the catalog' },
  autovacuum: { byDefault: true, weak: false, effect: 'dead rows are no longer removed, and tables bloat' },
  track_counts: { byDefault: true, weak: false, effect: 'autovacuum stops working, and tables bloat' },
  ssl: { byDefault: false, weak: false, effect: 'connections are no longer encrypted' },
};

function effectOf(name: string, from: string | undefined, to: string | undefined): string | undefined {
  const known = switches[name];
  if (known !== undefined) {
    const isWeak = (value: string | undefined) => (value === undefined ? known.byDefault : isOn(value)) === known.weak;
    return isWeak(to) && !isWeak(from) ? known.effect : undefined;
  }
  if (name === 'archive_timeout') {
    return longestWait(to) > longestWait(from) ? 'a write stays longer without a copy in the archive' : undefined;
  }
  const endsArchiving = name === 'archive_mode' ? to !== undefined && !isOn(to) : from !== undefined && from !== '';
  const isArchiving = archivingSettings({ [name]: '' }).length > 0;
  return isArchiving && endsArchiving ? 'WAL may no longer reach the archive that it goes to now' : undefined;
}

/** PostgreSQL takes any unambiguous prefix of its words for false. */
function isOn(value: string): boolean {
  return !/^(off?|f.*|no?|0)$/i.test(value.trim());
}

const secondsOf: Readonly<Record<string, number>> = { us: 1e-6, ms: 1e-3, s: 1, min: 60, h: 3_600, d: 86_400 };

/** In seconds. 0, the default, means that a segment is archived only when it is full. */
function longestWait(timeout = '0'): number {
  const [, amount, unit = 's'] = /^([\d.]+) *([a-z]+)?$/.exec(timeout.trim()) ?? [];
  const seconds = Number(amount) * (secondsOf[unit] ?? Number.NaN);
  return seconds === 0 ? Number.POSITIVE_INFINITY : seconds;
}
