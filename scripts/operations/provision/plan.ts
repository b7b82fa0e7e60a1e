/** Decides what `provision` does on each machine. Pure. */
import { commandName } from '../../../base/commands.mjs';
import { shownRanges } from '../../../cluster/address-ranges.js';
import type { Admission } from '../../../cluster/firewall.js';
import type { Machine } from '../../../cluster/hosts.js';
import { loginCommand } from '../../access/ssh-command.js';
import { planRetirement, type Retirement } from '../../migrations/former-firewall.js';
import { planDisk } from './disk.js';
import { planAccess, planService, sparingServers, stopRecord } from './docker.js';
import { hasCluster, runningServers, type Facts } from './facts.js';
import { planFirewall, ufwWarning } from './firewall.js';
import { planPackages } from './packages.js';
import type { Decision, Step } from './step.js';

export interface Wanted {
  readonly prefix: string;
  /** The team has a firewall of its own. */
  readonly hasOwnFirewall: boolean;
  /** Its `networks` are empty if none are named. */
  readonly admission: Admission;
}

export interface Seen {
  readonly machine: Machine;
  readonly facts: Facts;
  readonly device: string | undefined;
}

export interface MachinePlan extends Seen {
  /** They disturb no server, and run beside those of the other machines. */
  readonly steps: readonly Step[];
  /** The cluster's rules that are set next. */
  readonly rules?: Admission | undefined;
  /** It follows the rules. */
  readonly retirement?: Step | undefined;
  /** The last steps. They stop Docker under a running server, so the machines take turns. */
  readonly inTurn: readonly Step[];
  readonly refusals: readonly string[];
  /** What is not done. The other steps are taken, and the command fails. */
  readonly undone: readonly string[];
  readonly warnings: readonly string[];
}

const ownPreparation =
  "Prepare it yourself: it needs Docker Engine, started at boot, and the SSH user in the group docker. For the setting firewall it also needs systemd, nftables, sudo and the files of the package's folder machine/ (docs/reference/machines.md#another-distribution)";

/** @param all the machines that have answered */
export function planMachine(seen: Seen, wanted: Wanted, all: readonly Seen[] = [seen]): MachinePlan {
  const { facts, device } = seen;
  const { prefix, admission } = wanted;
  const unfit = whyUnfit(seen);
  // it must not keep a new machine from being prepared
  if (unfit !== undefined) return { ...seen, steps: [], inTurn: [], refusals: [], undone: [unfit], warnings: [] };

  const disk = planDisk(facts.disk, device);
  // a machine that has the program keeps it up to date for its other clusters
  const firewall = wanted.hasOwnFirewall && facts.files.size === 0 ? {} : planFirewall(facts);
  const later: Decision[] = [planAccess(facts), firewall, disk, planService(facts, prefix, disk.steps ?? [])];
  const parts = [
    planPackages(
      facts,
      later.flatMap(({ packages = [] }) => packages),
    ),
    ...later,
  ];
  const steps = parts.flatMap((part) => part.steps ?? []).map((step) => sparingServers(step, facts, prefix));
  const firstStop = runningServers(facts).length > 0 ? steps.findIndex((step) => step.stopsDocker) : -1;
  const inTurn = firstStop < 0 ? [] : steps.splice(firstStop);
  const reason = inTurn.length === 0 ? undefined : whyOthersForbid(facts, prefix, all);
  const stopped = stopRecord(prefix).in(facts);
  if (stopped !== undefined && (inTurn.length === 0 || reason !== undefined))
    steps.push(stopRecord(prefix).end(stopped));

  const { rules, retirement, obstacle, losses = [] } = planRules(facts, wanted);
  const isIdle = steps.length + inTurn.length === 0;
  const plan = {
    ...seen,
    steps,
    rules,
    retirement,
    inTurn,
    refusals: parts.flatMap(({ refusals = [] }) => refusals),
    undone: [obstacle, isIdle ? whyNoDocker(seen) : undefined].filter((one) => one !== undefined),
    warnings: [
      ...parts.flatMap(({ warnings = [] }) => warnings),
      ...losses,
      ...(facts.hasUfw ? [ufwWarning(admission)] : []),
      ...(facts.isClockSynchronized ? [] : [unsynchronized]),
    ],
  };
  return reason === undefined ? plan : withoutStop(plan, reason);
}

const unsynchronized =
  'its clock is not synchronized, and certificates, backups and the S3 store need the right time; install systemd-timesyncd or chrony there, and see "timedatectl"';

function whyUnfit({ machine, facts: { system, hasSystemd, mayBeRoot, user } }: Seen): string | undefined {
  if (!['debian', 'ubuntu'].includes(system.id))
    return `it runs ${system.name}, and this command knows only Debian and Ubuntu. ${ownPreparation}`;
  if (!hasSystemd) return `it does not run systemd. ${ownPreparation}`;
  if (mayBeRoot) return undefined;
  return `"${loginCommand(machine)} sudo -n bash -c true" fails; log in as root, or give ${user} the line "${user} ALL=(ALL) NOPASSWD: ALL" in /etc/sudoers.d`;
}

function whyNoDocker({ machine, facts }: Seen): string | undefined {
  if (facts.reachesDocker && facts.containers !== undefined) return undefined;
  return `Docker runs, but does not answer ${facts.user}; see "${loginCommand(machine)} docker ps"`;
}

/** A machine without containers of the cluster gets its rules from the deploy. */
function planRules(facts: Facts, { prefix, admission }: Wanted): Retirement & Pick<MachinePlan, 'rules'> {
  const { containers } = facts;
  if (admission.networks.length === 0 || containers === undefined) return {};
  const own = facts.rules.get(prefix);
  const isHere = hasCluster(facts, prefix);
  const rules = isHere && own?.isInForce !== true ? (own?.admission ?? admission) : undefined;
  const others = [...new Set(containers.map(({ cluster }) => cluster))].filter((cluster) => cluster !== prefix);
  const inForce = (cluster: string) => {
    const state = facts.rules.get(cluster);
    return state?.isInForce === true ? state.admission : undefined;
  };
  const retiring = planRetirement(facts.former, {
    admission,
    clusters: new Map([
      ...(isHere ? [[prefix, rules ?? inForce(prefix)] as const] : []),
      ...others.map((cluster) => [cluster, inForce(cluster)] as const),
    ]),
  });
  return { rules, ...retiring };
}

/** Only their own app knows whether another cluster can spare a server. Beside a server of ours, their health has to do. */
function whyOthersForbid(facts: Facts, prefix: string, all: readonly Seen[]): string | undefined {
  const running = runningServers(facts);
  const others = running.filter(({ cluster }) => cluster !== prefix);
  const [first] = others;
  if (first !== undefined && others.length === running.length && stopRecord(prefix).in(facts) === undefined)
    return `${first.name} of cluster ${first.cluster} runs there; run ${commandName('provision')} for that cluster, or stop that server`;
  const sick = all
    .flatMap(({ facts: { containers = [] } }) => containers)
    .find(
      ({ cluster, isServer, isHealthy }) => isServer && !isHealthy && others.some((one) => one.cluster === cluster),
    );
  return sick && `cluster ${sick.cluster} has a server there too, and its ${sick.name} is not healthy; fix that first`;
}

/** The user has asked for the disk, so that is refused. Any other restart must not keep a new machine from being prepared. */
export function withoutStop(plan: MachinePlan, reason: string): MachinePlan {
  const text = `Docker cannot be stopped now for the step "${plan.inTurn[0]?.title ?? ''}": ${reason}`;
  if (planDisk(plan.facts.disk, plan.device).steps?.some((step) => step.stopsDocker) !== true)
    return { ...plan, inTurn: [], undone: [...plan.undone, text] };
  return {
    ...plan,
    refusals: [...plan.refusals, `${text}. To give only some machines a disk, use --disk <id>=<device>`],
  };
}

export function rulesTitle({ networks }: Admission): string {
  return `Close the cluster's ports to all but its machines and ${shownRanges(networks)}`;
}

/** Of all its steps, in their order. */
export function titlesOf({ steps, rules, retirement, inTurn }: MachinePlan): string[] {
  const title = (step: Step) => step.title;
  return [...steps.map(title), rules && rulesTitle(rules), retirement?.title, ...inTurn.map(title)].filter(
    (one) => one !== undefined,
  );
}
