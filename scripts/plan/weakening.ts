/** Finds changes that leave the cluster with less backup, protection or durability than it has. Pure. */
import { archivingSettings } from '../../cluster/settings/backup.js';
import { lessBackup } from './backups.js';
import { settingChanges } from './causes.js';
import type { ClusterChanges } from './changes.js';

/** One sentence for each, with the old and the new value. */
export function weakenings(changes: ClusterChanges): string[] {
  const { backups, protection, nodes, reloads, cutOff } = changes;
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
    ...[...settings.values()].flatMap(({ name, from, to }) => {
      const effect = effectOf(name, from, to);
      return effect === undefined ? [] : [`${name} goes from ${from ?? 'unset'} to ${to ?? 'unset'}: ${effect}.`];
    }),
    ...cutOff,
  ];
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
