/** Decides which steps of the drill apply to a cluster, and what their results prove. Pure. */
import { toleratedFailures } from '../../../cluster/quorum.js';
import type { ClusterView } from '../../access/view.js';
import { list } from '../../plan/format.js';
import { votersOf } from '../../status/health.js';
import { stepNames, stepTitles, type DrillResult, type StepName, type StepResult } from './result.js';

export interface Choice {
  /** @default - all steps */
  readonly step?: StepName | undefined;
  /** @default false */
  readonly reboots?: boolean | undefined;
}

export interface PlannedStep {
  readonly step: StepName;
  /** Why the step is skipped. @default - it is taken */
  readonly skip?: string | undefined;
}

export function canLoseServer(view: ClusterView): boolean {
  return toleratedFailures(votersOf(view).length) > 0;
}

export function planSteps(view: ClusterView, choice: Choice): PlannedStep[] {
  return stepNames.map((step) => ({ step, skip: whySkipped(step, view, choice) }));
}

function whySkipped(step: StepName, view: ClusterView, { step: chosen = step, reboots }: Choice): string | undefined {
  if (step !== chosen) return `--step chose ${chosen}`;
  if (step === 'restore') return view.backups === undefined ? 'backups are off' : undefined;
  const voters = votersOf(view).length;
  if (voters === 1) return 'the cluster has only one voting server';
  if (step === 'switchover') return undefined;
  if (!canLoseServer(view)) return `writes would stop, because the cluster needs both of its ${voters} voting servers`;
  if (step !== 'reboot') return undefined;
  if (view.machines === undefined) return 'all servers share one machine, because the cluster has no hosts';
  return reboots === true ? undefined : '--reboot was not given';
}

export interface Findings {
  readonly steps: readonly StepResult[];
  /** Problems of the cluster that belong to no step. */
  readonly defects: readonly string[];
  /** What kept the drill from checking something that applies to this cluster. */
  readonly obstacles: readonly string[];
}

export function judge({ steps, defects, obstacles }: Findings): Pick<DrillResult, 'outcome' | 'verdict' | 'problems'> {
  const failures = steps
    .filter(({ outcome }) => outcome === 'failed')
    .flatMap(({ step, server, reasons }) =>
      reasons.map((reason) => `${stepTitles[step]}${server === undefined ? '' : ` (${server})`}: ${reason}`),
    );
  const problems = [...defects, ...failures, ...obstacles];
  if (defects.length + failures.length > 0)
    return { outcome: 'failed', problems, verdict: 'Do not rely on this cluster before the problem is repaired.' };
  const passed = steps.filter(({ outcome }) => outcome === 'passed');
  if (obstacles.length > 0 || passed.length === 0)
    return {
      outcome: 'incomplete',
      problems,
      verdict: 'No step has failed, but the drill could not check everything.',
    };
  const faults = passed.filter(({ step }) => step !== 'restore').length;
  const claims = [
    ...(faults === 0
      ? []
      : [
          `The cluster recovered from ${faults === 1 ? 'the fault' : `all ${faults} faults`}, and lost no acknowledged row.`,
        ]),
    ...(faults === passed.length ? [] : ['A restore from the backup store had every acknowledged row.']),
  ];
  return { outcome: 'passed', problems, verdict: claims.join(' ') };
}

const neverTried = [
  'A cut cable, or another fault of the network between the servers.',
  'A power cut, which would show whether the disks keep what they have confirmed.',
  'A full or slow disk, and the loss of several servers at once.',
  'Your own applications, drivers and load balancer, and their way to the cluster. They may wait longer than the clients of the drill.',
];

/** One sentence for each reason to skip, and then what no drill tries. */
export function notTriedIn(steps: readonly StepResult[]): string[] {
  const titles = new Map<string, string[]>();
  for (const { step, reasons } of steps.filter(({ outcome }) => outcome === 'skipped')) {
    const reason = reasons.join('; ');
    titles.set(reason, [...(titles.get(reason) ?? []), stepTitles[step].toLowerCase()]);
  }
  return [...[...titles].map(([reason, names]) => `The drill did not ${list(names, 'or')}: ${reason}.`), ...neverTried];
}
