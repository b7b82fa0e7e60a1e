import { runningTerraform, runsUnder, type ProcessFacts } from '../../scripts/lib/processes.mjs';

/** The terraform (or tofu) processes among the descendants of process `root`, without those that their hooks start. */
export function terraformBelow(root: number, binary: string): ProcessFacts[] {
  const isBelow = (ancestor: number, { pid }: ProcessFacts) => runsUnder(ancestor, undefined, pid);
  const all = runningTerraform(binary).filter((one) => isBelow(root, one));
  return all.filter((one) => !all.some(({ pid }) => isBelow(pid, one)));
}
