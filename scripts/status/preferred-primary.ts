/** The preferred primary on the status page, and what its return waits for. Pure. */
import prettyMs from 'pretty-ms';
import { commandName } from '../../base/commands.mjs';
import { containerName } from '../../cluster/topology.js';
import { preferenceOf, type Preference } from '../access/preference.js';
import { primaryOf, type ClusterView } from '../access/view.js';
import type { Paint } from './format.js';
import { votersOf } from './health.js';

/** For the Failover block; none without a preference, or without a primary that tells it. */
export function preferenceLines(view: ClusterView, paint: Paint): string[] {
  const primary = primaryOf(view);
  const preference = preferenceOf(primary);
  if (primary === undefined || preference === undefined) return [];
  const nameOf = (id: number) => containerName(view.prefix, id);
  const line = `Preferred primary: ${preference.ids.map(nameOf).join(' or ')}`;
  if (preference.ids.includes(primary.id)) return [`${line}; ${primary.container} leads`];
  if (votersOf(view).length === 2)
    return [
      paint.notable(
        `${line}; ${primary.container} leads until ${commandName('start')}: with two servers, leadership does not return by itself`,
      ),
    ];
  return [paint.notable(`${line}; ${primary.container} leads ${until(preference, nameOf(preference.candidate))}`)];
}

function until({ state, seconds, returns }: Preference, candidate: string): string {
  const backOff = returns === 0 ? '' : `; the wait is longer after ${returns} recent return${returns === 1 ? '' : 's'}`;
  const ends: Readonly<Record<string, string>> = {
    rests: `after a manual switchover, until ${commandName('start')} or a deploy that changes the cluster`,
    paused: 'while failover is paused',
    operation: 'while a backup, a deploy or another command runs, and up to 45 s longer',
    unsound: `until a preferred server is a healthy standby${backOff}`,
    waits: `for another ${prettyMs(seconds * 1000)}, if ${candidate} stays healthy${backOff}`,
    no_majority: 'until the standbys are a majority without it, and reach each other',
    lags: `until ${candidate} has caught up`,
    lacks_slots: `until ${candidate} has a copy of every logical slot, but a slot that was made without failover is never copied`,
  };
  return ends[state] ?? 'for the moment';
}
