/** A `restoreFrom` that has stayed in the code turns the marker's check off, so it must not pass for a decision. Pure. */
import { hookAddress } from '../../cluster/hooks.js';
import { isLost } from '../../cluster/hosts.js';
import { markerAddress } from '../../cluster/marker.js';
import type { RestoreRequest } from '../../cluster/settings/restore.js';
import type { NodeChange } from './changes.js';
import { shownValue } from './redact.js';
import { finding, type Finding, type ReviewInput } from './situation.js';
import { field, type Attributes, type TerraformPlan } from './terraform-plan.js';

/**
 * - `certain`: the last finished deploy had it
 * - `possible`: a deploy that was no recovery has failed since, and has taken the answer out of the state
 */
export type Leftover = 'certain' | 'possible';

/**
 * With the prop, Join has the trigger `volumes`, in every release. The values of the prop are in no state.
 *
 * @returns undefined if the prop is not declared, is new, or its recovery has begun
 */
export function leftoverIn({ resources }: TerraformPlan, nodes: readonly NodeChange[]): Leftover | undefined {
  const join = resources.get(hookAddress('join'));
  const hasProp = (side: Attributes | undefined) => field(side, 'volumes', 'triggers_replace') !== undefined;
  if (join === undefined || !(hasProp(join.after) || hasProp(join.unknown))) return undefined;
  if (join.before !== undefined && !hasProp(join.before)) return undefined;
  const isInState = (address: string) => resources.get(address)?.before !== undefined;
  // A recovery destroys Identity first, and creates it after Join. A killed Terraform may not have tainted Join.
  const hasIdentity = isInState(hookAddress('identity'));
  if (join.before !== undefined && join.reason !== 'replace_because_tainted')
    // a release before 0.2.0 has neither Identity nor a part of the marker
    return hasIdentity || !isInState(markerAddress('volumes')) ? 'certain' : undefined;
  // Identity outlasts a recovery into volumes that were only emptied
  return hasIdentity && nodes.every(({ data }) => data !== 'kept') ? 'possible' : undefined;
}

export function leftoverBlockers({ prefix, changes, restore, machines }: ReviewInput): Finding[] {
  if (restore?.acts !== true || changes.leftover === undefined) return [];
  // the line of a machine that an earlier deploy gave up may have stayed in the code too
  const isDeclaredLost = machines?.some((machine) => isLost(machine) && changes.deployed.includes(machine.id));
  const cause =
    changes.leftover === 'certain'
      ? 'restoreFrom is left from an earlier deploy'
      : 'The last deploy did not finish, and restoreFrom may be left from an earlier one';
  const [place, mark] =
    machines === undefined
      ? ['on another Docker engine', '']
      : ['on other machines', "set state: 'lost' for its dead machines in hosts, or "];
  const undeclaredLoss = finding(
    `${cause}, so nothing says that cluster ${prefix} is lost. If it runs ${place}, deploy there, and remove restoreFrom. ` +
      `If it is lost, check the target of restoreFrom; then ${mark}deploy with --allow-dangerous.`,
  );
  // a lost machine says that a restore is wanted, but not that these values are
  const values = limitingValues(restore.request);
  const oldValues = finding(
    `${cause}. With ${values.join(' and ')}, the restored cluster can lack commits that the backups have. ` +
      "To restore the latest data, write restoreFrom: { to: 'latest' }. " +
      'If you have chosen these values for this recovery, deploy with --allow-dangerous.',
  );
  return [...(isDeclaredLost === true ? [] : [undeclaredLoss]), ...(values.length === 0 ? [] : [oldValues])];
}

/** Any `archive` counts, because an old copy of backups.json makes an old archive look like the newest. */
function limitingValues({ to, archive, allowPartial, restorePoint }: RestoreRequest): string[] {
  return [
    ...(to.trim().toLowerCase() === 'latest' ? [] : [`to: '${shownValue('to', to)}'`]),
    ...(archive === undefined ? [] : [`archive: '${shownValue('archive', archive)}'`]),
    ...(allowPartial ? ['allowPartial: true'] : []),
    ...(restorePoint ? ['restorePoint: true'] : []),
  ];
}
