/** The zones on the status page: which may fail now. Pure. */
import { majority } from '../../cluster/quorum.js';
import { votersOutside, zonesOf } from '../../cluster/zones.js';
import { primaryOf, type ClusterView } from '../access/view.js';
import { failoverSafety } from './failover.js';
import type { Paint } from './format.js';
import { problemOf, votersOf } from './health.js';
import { apartReason } from './network.js';

/** The zones, any one of which could fail now while writes go on; undefined if the machines have no zones. */
export function zonesThatMayFail(view: ClusterView): string[] | undefined {
  const { machines = [] } = view;
  const [primary, voters] = [primaryOf(view), votersOf(view)];
  const zones = zonesOf(machines, voters).map(({ name }) => name);
  if (zones.length === 0) return undefined;
  if (primary === undefined) return [];
  return zones.filter((zone) => {
    const left = votersOutside(zone, machines, voters).filter((id) => problemOf(view, id) === undefined);
    if (left.length < majority(voters.length)) return false;
    return left.includes(primary.id) || (failoverSafety(view).safe && apartReason(view, left) === undefined);
  });
}

/** For the Machines block. */
export function zoneLines(view: ClusterView, paint: Paint): string[] {
  const [primary, mayFail] = [primaryOf(view), zonesThatMayFail(view) ?? []];
  return zonesOf(view.machines, votersOf(view)).map(({ name, ids }) => {
    const zone = `Zone ${name} : machine${ids.length === 1 ? '' : 's'} ${ids.join(' and ')}`;
    if (primary === undefined) return zone;
    if (!mayFail.includes(name)) return `${zone}, ${paint.notable('must not fail: writes would stop')}`;
    return `${zone}, ${paint.good(`may fail: ${ids.includes(primary.id) ? 'another zone takes over' : 'writes go on'}`)}`;
  });
}
