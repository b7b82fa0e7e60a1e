/** Stops a deploy or a destroy at a machine that does not answer, before Terraform does so in its own words. */
import { readRecord, recordPath } from '../../../cluster/cluster-record.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { Docker } from '../../access/docker.js';
import { UserError } from '../../lib/errors.js';
import { projectDirectory } from '../../lib/paths.js';
import { lostAdvice } from '../../status/machine-advice.js';
import { checkMachines } from '../machines/preflight.js';

/** Does nothing without `hosts`. @throws UserError naming each silent machine, and for a deployed one the line to write */
export async function expectAnswering(prefix: string, { machines, engines }: Docker): Promise<void> {
  if (machines === undefined) return;
  const { hosts: deployed = {} } = readRecord(recordPath(projectDirectory, prefix));
  const answers = await Promise.all(
    engines.map(async (engine) => ({ machine: engine.machine, problem: await engine.whyUnreachable() })),
  );
  const problems = answers.flatMap(({ machine, problem }) => {
    if (problem === undefined) return [];
    const isDeployed = machine !== undefined && machine.id in deployed;
    return [isDeployed ? `${problem}; ${lostAdvice(machine, machines)}` : problem];
  });
  if (problems.length > 0) throw new UserError(`nothing was changed: ${problems.join('\n       ')}`);
}

/** The checks of the machines themselves. Does nothing without `hosts`. @throws UserError with all that they find */
export async function expectFitMachines(cluster: HookCluster, docker: Docker): Promise<void> {
  const { refusals, unanswered } = await checkMachines(cluster, docker);
  const reasons = [...refusals, ...unanswered];
  if (reasons.length > 0) throw new UserError(`nothing was created: ${reasons.join('\n       ')}`);
}
