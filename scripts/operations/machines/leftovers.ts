/** Finds what a machine has kept from an earlier time in the cluster, as one does that was given up as lost. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { isLost, machineIdOf, machineName } from '../../../cluster/hosts.js';
import { statePath } from '../../../cluster/state-path.js';
import { containerName, volumeName } from '../../../cluster/topology.js';
import { changeRecord, isFirstDeployUnfinished, readLocalRecord } from '../../state/deploy-record.js';
import { listed, removalCommands, type NamedObject } from '../../preflight/guards.js';
import { projectDirectory } from '../../lib/paths.js';
import { readSecrets, secretsPath } from '../../state/secrets.js';
import { deployedIds } from '../../state/terraform-state.js';
import type { Examined } from './machine-faults.js';
import type { End } from './reachability.js';

type Contents = Pick<Examined, 'machine' | 'objects'>;

/** What this directory knows of the cluster. Each is empty if it is not known. */
export interface Known {
  /** The ids in Terraform's state. That of a user's own stack cannot be read. */
  readonly deployed: ReadonlySet<string>;
  readonly members: readonly number[];
  /** See recordGivenUp(). */
  readonly givenUp: readonly number[];
}

/** Remembers lost machines until they are seen empty, because their lines are deleted from `hosts`. */
export function recordGivenUp({ prefix, machines }: HookCluster, ends: readonly End[]): void {
  if (machines === undefined) return;
  const { givenUp = [] } = readLocalRecord(prefix);
  const lost = machines.filter(isLost).map(({ id }) => id);
  const kept = givenUp.filter((id) => !ends.some(({ machine, isNew }) => isNew && machine.id === id));
  const all = [...new Set([...kept, ...lost])];
  changeRecord(prefix, { givenUp: all.length === 0 ? undefined : all });
}

/** One message for each machine with leftovers. @throws UserError when Terraform's state is damaged */
export async function findLeftovers(prefix: string, machines: readonly Contents[]): Promise<string[]> {
  const known: Known = {
    // what an unfinished first deploy has left is swept or taken over
    deployed: isFirstDeployUnfinished(prefix) ? new Set() : await deployedIds(statePath(projectDirectory, prefix)),
    members: readSecrets(secretsPath(prefix))?.members ?? [],
    givenUp: readLocalRecord(prefix).givenUp ?? [],
  };
  return machines.flatMap((contents) => {
    const leftovers = leftoversOf(prefix, contents, known);
    if (leftovers.length === 0) return [];
    return (
      `${machineName(contents.machine)} has ${listed(leftovers)} from an earlier cluster ${prefix}, or from an earlier time in this one; ` +
      `choose another machine or prefix, or, if that may go with all its data, run: ${removalCommands(leftovers).join(' && ')}`
    );
  });
}

/** The objects of its own server count only if that is known to have been given up. */
export function leftoversOf(
  prefix: string,
  { machine, objects }: Contents,
  { deployed, members, givenUp }: Known,
): NamedObject[] {
  const isHolder = (name: string) =>
    name.startsWith(`${volumeName(prefix, machineIdOf(prefix, name) ?? 0)}-protected-`);
  const own = objects.filter(({ cluster, name }) => cluster === prefix || isHolder(name));
  const ofOthers = own.filter(({ name }) => (machineIdOf(prefix, name) ?? machine.id) !== machine.id);
  const volume = volumeName(prefix, machine.id);
  if (deployed.has(volume) || members.includes(machine.id)) return ofOthers;
  const has = (name: string) => own.some((object) => object.name === name);
  // a deploy records the volume before it creates the container
  const isForgotten = deployed.size > 0 && has(containerName(prefix, machine.id));
  const wasGivenUp = members.length > 0 && givenUp.includes(machine.id);
  if (isForgotten || wasGivenUp || (ofOthers.length > 0 && !has(volume))) return own;
  return ofOthers;
}
