/** Looks at all machines, and at the cluster if it runs there, and makes the plans of `provision`. */
import { commandName } from '../../../base/commands.mjs';
import { admissionOf, widened, type Admission } from '../../../cluster/firewall.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { withoutLost, type Machine } from '../../../cluster/hosts.js';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { clusterTopology, containerName } from '../../../cluster/topology.js';
import { declarationRecord } from '../../access/declaration-record.js';
import { dockerAt, UnreachableError } from '../../access/docker-errors.js';
import { openDocker } from '../../access/docker.js';
import { withLive } from '../../access/open.js';
import { readServerRecords } from '../../access/server-records.js';
import { findNode } from '../../access/view.js';
import { caught, unlessRefusal } from '../../lib/errors.js';
import { readWholeCluster } from '../../status/standby-records.js';
import { whyNeeded } from '../leader/maintain-plan.js';
import { stopRecord } from './docker.js';
import { hasCluster, readFacts } from './facts.js';
import { planMachine, withoutStop, type MachinePlan, type Seen, type Wanted } from './plan.js';

export interface Request {
  readonly settings: ClusterSettings;
  readonly machines: readonly Machine[];
  /** By the machines' ids. */
  readonly disks: ReadonlyMap<number, string>;
}

export interface Survey {
  readonly plans: readonly MachinePlan[];
  /** Cause and fix for each machine that has not answered. */
  readonly unreachable: readonly string[];
}

export async function survey(
  { settings, machines, disks }: Request,
  progress: (line: string) => void,
): Promise<Survey> {
  const { prefix } = settings;
  const looks = await Promise.all(
    withoutLost(machines).map(async (machine) => {
      const device = disks.get(machine.id);
      const facts = await readFacts(machine, prefix, device, progress).catch(caught(UnreachableError));
      return facts instanceof UnreachableError ? facts.message : { machine, facts, device };
    }),
  );
  const seen = looks.filter((look) => typeof look !== 'string');
  const lacksRules = (one: Seen) => hasCluster(one.facts, prefix) && one.facts.rules.get(prefix)?.isInForce !== true;
  const wanted = wantedBy(settings, seen.some(lacksRules) ? await deployedCluster(prefix) : undefined);
  const plans = seen.map((one) => planMachine(one, wanted, seen));
  return {
    plans: await underMaintenance(prefix, plans),
    unreachable: looks.filter((look) => typeof look === 'string'),
  };
}

async function deployedCluster(prefix: string): Promise<HookCluster | undefined> {
  const read = async () =>
    (await readServerRecords(prefix, openDocker(), { onlyRunning: true })).get(declarationRecord);
  return (await read().catch(unlessRefusal))?.cluster;
}

/** The code may have edits that are not deployed. The rules have to fit what runs, and networks that a deploy has set stay. */
export function wantedBy(settings: ClusterSettings, deployed?: Parameters<typeof admissionOf>[0]): Wanted {
  const firewall = [deployed?.firewall, settings.firewall].find((one) => typeof one === 'object') ?? [];
  const ofCode = admissionOf({ ...clusterTopology(settings), firewall }, { withLeaving: true }) as Admission;
  return {
    prefix: settings.prefix,
    hasOwnFirewall: settings.firewall === 'own' && firewall.length === 0,
    admission: widened(ofCode, deployed && admissionOf({ ...deployed, firewall })),
  };
}

/** Asks the rules of `maintain` before the first change. `maintain` asks them again for each server. */
async function underMaintenance(prefix: string, plans: readonly MachinePlan[]): Promise<readonly MachinePlan[]> {
  // then the first steps make the cluster healthy, or let this user see it
  const isPremature = (plan: MachinePlan) =>
    stopRecord(prefix).in(plan.facts) !== undefined || (hasCluster(plan.facts, prefix) && !plan.facts.isInGroup);
  if (!plans.some((plan) => plan.inTurn.length > 0 && hasCluster(plan.facts, prefix)) || plans.some(isPremature))
    return plans;
  const whole = await withLive({ prefix }, readWholeCluster);
  // a new machine without Docker looks like a server that does not answer
  const isNew = (id: number) =>
    !whole.members.some((member) => member.id === id) &&
    plans.some((plan) => plan.machine.id === id && !hasCluster(plan.facts, prefix));
  const view = { ...whole, nodes: whole.nodes.filter(({ id }) => !isNew(id)) };
  return plans.map((plan) => {
    const node = findNode(view, plan.machine.id);
    const reason = plan.inTurn.length > 0 && node !== undefined ? whyNeeded(view, node) : undefined;
    if (reason === undefined) return plan;
    const stop = `${dockerAt(plan.machine)} stop ${containerName(prefix, plan.machine.id)}`;
    const byHand = `If the cluster may be down meanwhile, run "${stop}", this command, and ${commandName('start')}`;
    return withoutStop(plan, `its server cannot go out of service: ${reason}. ${byHand}`);
  });
}
