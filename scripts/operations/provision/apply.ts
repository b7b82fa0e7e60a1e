/** Carries out the plans of `provision`. */
import { commandName } from '../../../base/commands.mjs';
import { machineName, type Machine } from '../../../cluster/hosts.js';
import { containerName } from '../../../cluster/topology.js';
import { readFirewall, setRules } from '../../access/firewall.js';
import type { Live } from '../../access/open.js';
import { openWatch } from '../../access/read.js';
import { changeAsRoot } from '../../access/root-shell.js';
import { tunnelTo } from '../../access/ssh-tunnel.js';
import { stoppableClock } from '../../lib/cancellation.js';
import { isRefusal, unlessRefusal, UserError } from '../../lib/errors.js';
import { openProgress } from '../../lib/progress.js';
import { openReport, progressReport, type Report } from '../../lib/report.js';
import { readWholeCluster } from '../../status/standby-records.js';
import { changeCluster, type ChangeTools } from '../entry/change-cluster.js';
import { findOtherSources } from '../firewall/other-sources.js';
import { remainingServers } from '../leader/maintain-plan.js';
import { maintain, maintainedSentence } from '../leader/maintain.js';
import { settle } from '../shared/settle.js';
import { stopRecord } from './docker.js';
import { runningServers } from './facts.js';
import { rulesTitle, type MachinePlan } from './plan.js';
import type { Step } from './step.js';

const ignore = () => undefined;

/** @throws UserError; InterruptedError */
export async function applyPlans(prefix: string, plans: readonly MachinePlan[]): Promise<void> {
  await onEach(plans, async ({ machine, facts, steps }, report) => {
    await take(machine, steps, report);
    if (!facts.isInGroup) tunnelTo(machine).logOut();
  });
  if (plans.some(({ rules }) => rules !== undefined)) await setMissingRules(prefix, plans);
  await onEach(plans, async ({ machine, retirement }, report) => take(machine, retirement ? [retirement] : [], report));

  const inTurn = plans.filter((plan) => plan.inTurn.length > 0);
  const hasServer = ({ facts }: MachinePlan) => runningServers(facts).some(({ cluster }) => cluster === prefix);
  // an interrupted run has stopped their servers already
  for (const { machine, inTurn: steps } of inTurn.filter((plan) => !hasServer(plan)))
    await take(machine, [...steps, stopRecord(prefix).end(containerName(prefix, machine.id))], openReport());
  let left = inTurn.filter(hasServer);
  if (left.length > 0 && plans.some(({ facts }) => stopRecord(prefix).in(facts) !== undefined)) await awaitHealth();
  while (left.length > 0) left = await maintainNext(prefix, left);
}

async function take(machine: Machine, steps: readonly Step[], report: Report): Promise<void> {
  for (const step of steps)
    await report.step(`machine ${machine.id}: ${step.title}`, async (progress) =>
      changeAsRoot(machine, step, progress),
    );
}

/** A machine that fails does not stop the others. */
async function onEach(
  plans: readonly MachinePlan[],
  work: (plan: MachinePlan, report: Report) => Promise<void>,
): Promise<void> {
  const progress = openProgress(process.stdout, process.stderr);
  // a terminal has one line for what is under way, which the machines share
  progress.working('Work on the machines');
  const reportFor = ({ machine }: MachinePlan) => {
    const detail = (line: string) => {
      progress.detail(`machine ${machine.id}: ${line}`);
    };
    return progressReport({ working: ignore, detail, print: progress.print });
  };
  const outcomes = await Promise.allSettled(plans.map(async (plan) => work(plan, reportFor(plan))));
  progress.end();
  const problems = outcomes.flatMap((outcome) => {
    if (outcome.status === 'fulfilled') return [];
    if (!isRefusal(outcome.reason)) throw outcome.reason;
    return [outcome.reason.message];
  });
  if (problems.length > 0)
    throw new UserError([...problems, 'Remove the cause, and run this command again to finish.'].join('\n       '));
}

/** A Ctrl-C that `work` has not noticed, or that comes while the lock is released, ends the command too. */
async function underLock<T>(
  command: 'provision' | 'maintain',
  work: (live: Live, tools: ChangeTools) => Promise<T>,
): Promise<T> {
  const { result, end } = await changeCluster(command, commandName('provision'), async (live, tools) => ({
    result: await work(live, tools),
    end: tools.cancellation.end,
  }));
  end.throwIfAborted();
  return result;
}

async function setMissingRules(prefix: string, plans: readonly MachinePlan[]): Promise<void> {
  await underLock('provision', async ({ docker }) => {
    const obstacles = await findOtherSources(docker);
    if (obstacles.length > 0) throw new UserError(`no firewall rules were set: ${obstacles.join('\n       ')}`);
    await onEach(plans, async ({ machine, rules }, report) => {
      if (rules === undefined) return;
      const engine = docker.engineOf(containerName(prefix, machine.id));
      await report.step(`machine ${machine.id}: ${rulesTitle(rules)}`, async () => {
        // a deploy may have set newer ones before this command had the lock
        const state = await readFirewall(engine, prefix);
        if (state.kind !== 'installed' || !state.isInForce) await setRules(engine, prefix, rules);
      });
    });
  });
}

async function awaitHealth(): Promise<void> {
  await underLock('maintain', async (live, { report, cancellation }) =>
    report.step('The cluster is healthy again', async (progress) =>
      settle(openWatch(live, live.clock), stoppableClock(live.clock, cancellation.end), progress),
    ),
  );
}

/** It takes the lock for each machine, because a stop of Docker ends the lock's part there. @returns the plans that are left */
async function maintainNext(prefix: string, plans: readonly MachinePlan[]): Promise<MachinePlan[]> {
  return underLock('maintain', async (live, tools) => {
    const view = await readWholeCluster(live);
    const [plan] = remainingServers(view, []).flatMap(({ id }) => plans.filter(({ machine }) => machine.id === id));
    if (plan === undefined) {
      const names = plans.map(({ machine }) => machineName(machine)).join(', ');
      throw new UserError(`the server of ${names} is gone; see ${commandName('status')}, and run this command again`);
    }
    const { machine, inTurn } = plan;
    const [node, record] = [containerName(prefix, machine.id), stopRecord(prefix)];
    await changeAsRoot(machine, record.begin(node), ignore);
    const run = async () => {
      try {
        await take(machine, inTurn, tools.report);
        return 0;
      } catch (error) {
        // after Ctrl-C the step goes on there, and the server must not start before its end
        await changeAsRoot(machine, { title: 'Wait for the last step', script: 'true' }, ignore).catch(unlessRefusal);
        throw error;
      }
    };
    const command = [commandName('provision')];
    console.log(maintainedSentence(await maintain(live, { node, view, command, run, isFollowed: true, ...tools })));
    await changeAsRoot(machine, record.end(node), ignore);
    return plans.filter((other) => other !== plan);
  });
}
