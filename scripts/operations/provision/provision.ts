/** Prepares the machines of `hosts`: looks, shows the plan, asks, acts, and looks again. */
import { commandName } from '../../../base/commands.mjs';
import { isLost, machineName } from '../../../cluster/hosts.js';
import { UserError } from '../../lib/errors.js';
import { openReport } from '../../lib/report.js';
import { terminalLine } from '../../lib/terminal-text.js';
import { applyPlans } from './apply.js';
import { runningServers } from './facts.js';
import { titlesOf, type MachinePlan } from './plan.js';
import { survey, type Request, type Survey } from './survey.js';

export interface ProvisionOptions extends Request {
  readonly isDryRun: boolean;
  /** @param unchanged what to say if the user declines @throws UserError unless the user agrees */
  readonly confirm: (unchanged: string) => Promise<void>;
}

const indent = '\n       ';

/** @throws UserError unless all machines that are not lost are ready, or would be after a dry run's steps */
export async function provision(options: ProvisionOptions): Promise<void> {
  const { settings, machines, isDryRun, confirm } = options;
  for (const machine of machines.filter(isLost)) console.log(`${machineName(machine)} is marked lost, and is skipped.`);
  const [taken, warned] = [new Set<string>(), new Set<string>()];
  const warnOnce = (line: string) => {
    if (!warned.has(line)) console.error(`warning: ${line}`);
    warned.add(line);
  };
  // A step may reveal further work, as when a Docker that was down tells its containers.
  for (;;) {
    const unchanged = taken.size === 0 ? 'nothing was changed' : 'the machines are not ready yet';
    const title = taken.size === 0 ? 'Look at the machines' : 'Look at the machines again';
    const found = await openReport().step(title, async (progress) => survey(options, progress));
    const { plans, unreachable } = found;
    const refusals = named(plans, (plan) => plan.refusals);
    if (refusals.length > 0) throw new UserError([`${unchanged}:`, ...refusals, ...unreachable].join(indent));
    const steps = named(plans, titlesOf);
    const repeated = steps.filter((step) => taken.has(step));
    if (repeated.length > 0)
      throw new UserError(['these steps were taken, but are still needed:', ...repeated].join(indent));

    if (steps.length > 0 || taken.size === 0) console.log(`\n${plans.map(planText).join('\n')}\n`);
    named(plans, (plan) => plan.warnings).forEach(warnOnce);
    if (steps.length === 0 || isDryRun) {
      expectComplete(found, taken.size > 0);
      if (steps.length > 0) console.log('This was a dry run, so nothing was changed.');
      else if (taken.size === 0) console.log('There is nothing to do: the machines are ready.');
      else console.log(`The machines are ready for ${commandName('deploy')}.`);
      return;
    }
    problemsOf(found).forEach(warnOnce);
    await confirm(unchanged);
    await applyPlans(settings.prefix, plans);
    for (const step of steps) taken.add(step);
  }
}

function named(plans: readonly MachinePlan[], linesOf: (plan: MachinePlan) => readonly string[]): string[] {
  return plans.flatMap((plan) => linesOf(plan).map((line) => terminalLine(`${machineName(plan.machine)}: ${line}`)));
}

function problemsOf({ plans, unreachable }: Survey): string[] {
  // a machine that refuses a key, or whose own key is unknown, is alive
  const isSilent = unreachable.some((problem) => problem.includes(' does not answer: '));
  const lost = isSilent ? ["if a machine is gone for good, mark it with state: 'lost' in hosts"] : [];
  return [...named(plans, (plan) => plan.undone), ...unreachable, ...lost];
}

function expectComplete(found: Survey, hasChanged: boolean): void {
  const problems = problemsOf(found);
  if (problems.length === 0) return;
  const outcome = hasChanged ? 'the steps above are done' : 'nothing was changed';
  throw new UserError([`${outcome}, but not all machines are ready:`, ...problems].join(indent));
}

function planText(plan: MachinePlan): string {
  const lines = titlesOf(plan).map((title) => `  - ${terminalLine(title)}`);
  if (lines.length === 0)
    return `${machineName(plan.machine)}: ${plan.undone.length > 0 ? 'not ready, and left as it is' : 'nothing to do'}`;
  const servers = runningServers(plan.facts).map(({ name }) => name);
  if (plan.inTurn.length > 0)
    lines.push(`  This stops ${servers.join(', ')} and all other containers there, on one machine at a time.`);
  else if (plan.facts.has.has('dockerd') && plan.steps.some((step) => step.stopsDocker))
    lines.push('  This stops all containers there for a while.');
  return [`${machineName(plan.machine)}:`, ...lines].join('\n');
}
