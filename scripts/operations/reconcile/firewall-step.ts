/** The step that makes the rules of the machines' firewall exactly the declared ones. */
import { admissionOf } from '../../../cluster/firewall.js';
import { isActive } from '../../../cluster/hosts.js';
import { isPassive } from '../../access/site.js';
import { primaryOf } from '../../access/view.js';
import { UserError } from '../../lib/errors.js';
import { changeRules, type Outcome } from '../firewall/change-rules.js';
import { admitting, neededRules } from '../firewall/needed-rules.js';
import type { Run, Work } from '../shared/step.js';

export const firewall: Work = {
  reads: ['view'],
  // Only the machines know of rules that an interrupted deploy has set, so a hook asks them even without networks.
  isDue: ({ cluster, hook }) => (hook === undefined ? admissionOf(cluster) : cluster.machines) !== undefined,
  async apply(run) {
    const { cluster, docker, report } = run;
    const { objects } = run.seen;
    const keepsMachines = mayHaveOtherMembers(run);
    const outcomes = await changeRules(cluster.prefix, objects, docker, (machine, stored) => {
      const needed = neededRules(cluster, objects, machine);
      return needed && keepsMachines ? admitting(needed, stored?.machines ?? []) : needed;
    });
    const changed = outcomes.filter(({ kind }) => kind === 'changed').map(({ engine }) => engine.name);
    const news =
      admissionOf(cluster) === undefined
        ? "warning: firewall names no networks, so the rules that closed the cluster's ports are removed"
        : "the firewall's rules are as declared now";
    if (changed.length > 0) report.note(`${news} on ${changed.join(', ')}`);
    const failures: string[] = [];
    for (const outcome of outcomes) {
      if (outcome.problem === undefined) continue;
      if (failsDeploy(outcome, run)) failures.push(outcome.problem);
      else report.note(`warning: the firewall of ${outcome.engine.name} may not be as declared: ${outcome.problem}`);
    }
    if (failures.length > 0)
      run.failure = new UserError(
        `the cluster is deployed, but former rules of its firewall are still in force: ${failures.join('\n       ')}\n       Then deploy again`,
      );
    // rules that were wrong may have kept the servers apart
    return changed.length > 0 && run.hook === undefined ? ['view'] : [];
  },
};

/** In a deploy, Leave has removed them. `start` may have the declaration of a deploy that was interrupted. */
function mayHaveOtherMembers({ cluster, hook, site = {}, seen: { view } }: Run): boolean {
  if (hook !== undefined || isPassive(site)) return false;
  if (view === undefined || primaryOf(view) === undefined) return true;
  return view.members.some(({ id }) => !cluster.machines?.some((machine) => machine.id === id && isActive(machine)));
}

/**
 * Terraform runs only a failed hook again, so a machine that keeps outdated rules fails it. A machine that has no working
 * firewall gets a warning, like one without any. That lets a recovery onto new machines finish.
 */
function failsDeploy({ kind, before }: Outcome, { cluster, hook }: Run): boolean {
  return hook !== undefined && (before !== undefined || (kind === 'silent' && admissionOf(cluster) !== undefined));
}
