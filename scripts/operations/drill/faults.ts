/**
 * The faults of the drill. Each ends by itself, so that the cluster heals even if the drill is killed. That rules out
 * `docker kill`, `stop` and `pause`, which Docker never undoes.
 */
import { commandName } from '../../../base/commands.mjs';
import { answeringObjects } from '../../access/docker.js';
import { dockerOn } from '../../access/engine.js';
import { runIn } from '../../access/image/client.js';
import { snippets } from '../../access/image/snippets.js';
import type { Live } from '../../access/open.js';
import type { ClusterView, NodeView } from '../../access/view.js';
import { UserError } from '../../lib/errors.js';
import { nestedReport } from '../../lib/report.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import { chooseCandidate } from '../leader/drill.js';
import { switchover } from '../leader/switchover.js';
import { reboot } from '../machines/reboot.js';
import { candidatesIn, expectPrimary } from './readiness.js';
import type { StepName } from './result.js';
import { superuserOf } from './scratch.js';
import type { Traffic } from './traffic.js';

/** Milliseconds. `beforeResume` is left of a hang when its checks must have ended. */
const deadlines = { command: 30_000, restart: 120_000, query: 2_000, beforeResume: 3_000, machine: 900_000 };
const fix = `see ${commandName('status')} and ${commandName('logs')}`;

export interface FaultTools {
  readonly live: Live;
  readonly traffic: Traffic;
  readonly end: AbortSignal;
  readonly progress: (line: string) => void;
  /** Call it right before the fault, where the clock of the step starts. */
  readonly begin: () => void;
}

/** Makes the fault, and returns once it has seen its effect. @throws UserError otherwise */
type Fault = (victim: NodeView, view: ClusterView, tools: FaultTools) => Promise<void>;

export type FaultName = Exclude<StepName, 'restore'>;

export const faults: Readonly<Record<FaultName, Fault>> = {
  'kill-primary': kill,
  'hang-primary': hang,
  'kill-standby': kill,
  switchover: async (_, __, { live, end, progress, begin }) => {
    begin();
    // the operator has agreed to broken transactions, so a long one in the pool must not fail the step
    await switchover(live, { report: nestedReport(progress), end, withBareMajority: true, force: true });
  },
  reboot: rebootMachine,
};

/** The standby is the one with the least lag, on which commits depend most. Pure. */
export function victimOf(fault: Exclude<FaultName, 'reboot'>, view: ClusterView): NodeView {
  const { primary, candidate } = chooseCandidate(view);
  return fault === 'kill-standby' ? candidate : primary;
}

/** Changes nothing. @throws UserError if Docker would not start a killed server again */
export async function expectRestarting({ docker }: Live, { nodes }: ClusterView): Promise<void> {
  const format = '{{.HostConfig.RestartPolicy.Name}}';
  const checks = nodes.map(async ({ container }) => {
    const engine = docker.engineOf(container);
    const [policy = ''] = (await engine.rows(['container', 'inspect', '--format', format, container])).flat();
    if (policy === 'unless-stopped' || policy === 'always') return;
    throw new UserError(
      `${container} has the restart policy "${policy}", so it would not come back by itself; nothing was changed; ` +
        `run: ${dockerOn(engine)} update --restart unless-stopped ${container}`,
    );
  });
  await Promise.all(checks);
}

async function kill({ container, docker: before }: NodeView, _: ClusterView, tools: FaultTools): Promise<void> {
  const { live, progress, begin } = tools;
  const { docker, prefix, clock } = live;
  begin();
  // The container ends under the command, so only Docker can tell whether it has worked.
  const { problem } = await runIn(docker, container, snippets.killAll, { deadline: deadlines.command });
  const hasRestarted = async () => {
    const now = (await answeringObjects(prefix, docker)).containers.find((one) => one.container === container);
    if (now?.status !== 'running') return notYet(`it is ${now?.status ?? 'not found'}`);
    return now.since === before.since
      ? notYet(`it has not ended (${problem || 'the kill gave no error'})`)
      : found(true);
  };
  const waiting = { deadline: deadlines.restart, every: 250, fix, clock, progress };
  await waitUntil(`Docker to start ${container} again`, hasRestarted, waiting);
}

/** 20 s by default. A cluster on a slow network has a longer election timeout, and needs that much more. */
async function readHangSeconds(live: Live, view: ClusterView): Promise<number> {
  const text = "select setting::int as timeout from pg_settings where name = 'pgraft.election_timeout'";
  const [row] = await superuserOf(live).sql.query(expectPrimary(view).endpoint, text, { deadline: deadlines.command });
  return 15 + Math.ceil((5 * Number(row?.['timeout'])) / 1_000);
}

/** The only fault that keeps a server away for long, so it must show that the others commit without it. */
async function hang({ container }: NodeView, view: ClusterView, tools: FaultTools): Promise<void> {
  const { live, traffic, progress, begin } = tools;
  const { docker, clock } = live;
  const { sql } = superuserOf(live);
  const seconds = await readHangSeconds(live, view);
  begin();
  const { ok, problem } = await runIn(docker, container, snippets.hangAll(seconds), { deadline: deadlines.command });
  if (!ok) throw new UserError(`${container} could not be hung: ${problem}`);
  const leads = async ({ endpoint }: NodeView) => {
    const asking = { deadline: deadlines.query, isFirm: true };
    const rows = endpoint && (await sql.query(endpoint, 'select pgraft_is_leader() as leads', asking));
    return rows?.[0]?.['leads'] === true;
  };
  let electedAt: number | undefined;
  const servesWithout = async () => {
    if (electedAt === undefined) {
      const answers = await Promise.all(candidatesIn(view).map(async (node) => leads(node).catch(() => false)));
      if (!answers.includes(true)) return notYet('no standby was elected');
      electedAt = clock.now();
    }
    const unserved = traffic.unservedSince(electedAt);
    return unserved.length === 0 ? found(true) : notYet(unserved.join('; '));
  };
  const waiting = { deadline: seconds * 1_000 - deadlines.beforeResume, fix, clock, progress };
  await waitUntil(`the cluster to work without ${container}`, servesWithout, waiting);
}

async function rebootMachine({ container }: NodeView, _: ClusterView, tools: FaultTools): Promise<void> {
  const { live, progress, begin } = tools;
  const engine = live.docker.engineOf(container);
  const waiting = {
    deadline: deadlines.machine,
    every: 1_000,
    fix: 'look at its console',
    clock: live.clock,
    progress,
  };
  begin();
  await reboot(engine, waiting);
  const answers = async () => {
    const silence = await engine.whyUnreachable();
    return silence === undefined ? found(true) : notYet(silence);
  };
  await waitUntil(`Docker on ${engine.name} to start`, answers, waiting);
}
