/** Stops a deploy or a destroy at a machine that does not answer, before Terraform does so in its own words. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { isActive } from '../../../cluster/hosts.js';
import type { Docker } from '../../access/docker.js';
import { withLive } from '../../access/open.js';
import { readCluster } from '../../access/read.js';
import { UserError } from '../../lib/errors.js';
import { lostAdvice } from '../../status/machine-advice.js';
import { whyDisksMissing } from '../machines/disk-checks.js';
import { checkMachines } from '../machines/preflight.js';
import { whyMarkedMustStay } from '../members/remove-member-plan.js';
import { readLocalRecord } from '../../state/deploy-record.js';

/** Does nothing without `hosts`. @throws UserError naming each silent machine, and for a deployed one the line to write */
export async function expectAnswering(prefix: string, { machines, engines }: Docker): Promise<void> {
  if (machines === undefined) return;
  const { hosts: deployed = {} } = readLocalRecord(prefix);
  const answers = await Promise.all(
    engines.map(async (engine) => ({ machine: engine.machine, problem: await engine.whyUnreachable() })),
  );
  const silent = answers.filter(({ problem }) => problem !== undefined);
  if (silent.length === 0) return;
  const all = silent.flatMap(({ machine }) => machine?.id ?? []);
  const waiting = await whyDisksMissing({ engines }, all);
  const ids = all.filter((id) => id in deployed && !waiting.has(id));
  const lines = [
    ...silent.map(({ machine, problem }) => (machine && waiting.get(machine.id)) ?? problem),
    ...(ids.length === 0 ? [] : [lostAdvice(machines, ids)]),
  ];
  throw new UserError(`nothing was changed: ${lines.join('\n       ')}`);
}

/**
 * Call before Terraform applies anything. It removes or forgets a machine's companions and network without waiting for
 * Leave, so a refusal there comes too late for them.
 *
 * @throws UserError when the servers of the machines that are marked leaving or lost cannot be removed
 */
export async function expectMarkedMayGo(
  cluster: Pick<HookCluster, 'prefix' | 'shrinkBelowMajority'>,
  docker: Docker,
): Promise<void> {
  const [problem] = await markedRefusals(cluster, docker);
  if (problem !== undefined) throw new UserError(`no server was changed: ${problem}`);
}

/** Why the servers of the machines that are marked leaving or lost cannot be removed. */
export async function markedRefusals(
  cluster: Pick<HookCluster, 'prefix' | 'shrinkBelowMajority'>,
  { machines = [] }: Docker,
): Promise<string[]> {
  if (machines.every(isActive)) return [];
  const view = await withLive(cluster, async (live) => readCluster(live, { askEntryPoint: false }));
  return [(view && whyMarkedMustStay(view, cluster)) ?? []].flat();
}

/** The checks of the machines themselves. Does nothing without `hosts`. @returns the warnings @throws UserError with all refusals */
export async function expectFitMachines(cluster: HookCluster, docker: Docker): Promise<readonly string[]> {
  const { refusals, unanswered, remarks = [] } = await checkMachines(cluster, docker);
  const reasons = [...refusals, ...unanswered];
  if (reasons.length > 0) throw new UserError(`nothing was created: ${reasons.join('\n       ')}`);
  return remarks;
}
