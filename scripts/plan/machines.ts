/** What a deploy means for the machines of `hosts`, and what they mean for it. Pure. */
import { isActive, isLost, machineName, type Machine } from '../../cluster/hosts.js';
import { majority, toleratedFailures } from '../../cluster/quorum.js';
import { diskSentence, missingDiskOf } from '../status/disks.js';
import { whyLostForGood, isHeard, lostAdvice } from '../status/machine-advice.js';
import { count, list } from './format.js';
import { finding, refused, stopsAt, type Facts, type Finding, type ReviewInput, type Situation } from './situation.js';

/** The machines that a deploy needs, and that do not answer. */
export function silentMachines(situation: Situation): (Machine & { readonly problem: string })[] {
  const machines = situation.kind === 'live' ? situation.view.machines : undefined;
  return (machines ?? []).flatMap(({ problem, ...machine }) =>
    problem === undefined || isLost(machine) ? [] : [{ ...machine, problem }],
  );
}

/** One sentence for each, and what to do. They hold whether or not the plan changes anything. */
export function silenceSentences({ situation, changes, machines = [] }: ReviewInput): string[] {
  const silent = silentMachines(situation);
  const isAlive = (id: number) => situation.kind === 'live' && isHeard(situation.view, id);
  const diskOf = (id: number) => (situation.kind === 'live' ? missingDiskOf(situation.view, id) : undefined);
  const dead = silent.map(({ id }) => id).filter((id) => changes.deployed.includes(id) && !isAlive(id) && !diskOf(id));
  return silent.map((machine) => {
    const { id } = machine;
    const disk = diskOf(id);
    const problem = disk === undefined ? machine.problem : diskSentence(machine, disk);
    const end =
      id === dead.at(-1)
        ? `; ${lostAdvice(machines, dead, situation.kind === 'live' ? situation.view.members : [])}`
        : '.';
    return `Every deploy of this stack fails until machine ${id} answers: ${problem}${end}`;
  });
}

export function machineBlockers({ changes }: ReviewInput, { voters }: Facts): Finding[] {
  const lost = changes.nodes.filter(({ abandoned }) => abandoned === true).map(({ id }) => id);
  const problem = whyLostForGood(voters, lost);
  return problem === undefined ? [] : [refused(`The deploy refuses: ${problem}.`)];
}

export function machineWarnings(input: ReviewInput): Finding[] {
  const { changes, machines = [], situation } = input;
  const going = machines.filter(({ id }) => changes.nodes.some((node) => node.id === id && node.action === 'removed'));
  const voting = changes.nodes.filter((node) => changes.deployed.includes(node.id) && node.reportReplica !== true);
  const ifBack =
    voting.filter(({ abandoned }) => abandoned === true).length >= majority(voting.length)
      ? 'Keep the lost machines off until they are wiped: together they are a majority of the old group, and can accept writes.'
      : 'If it comes back, its server serves nobody.';
  const ofGoing = going.map((machine) => {
    const name = machineName(machine);
    if (!isLost(machine)) return finding(`Applications on ${name} lose the cluster's network and all that is on it.`);
    if (situation.kind === 'live' && isHeard(situation.view, machine.id)) {
      const text =
        `The server on ${name} still runs, although that machine is marked lost: ` +
        `shut the machine down, or give it state: 'leaving' in hosts instead.`;
      const leads = situation.view.nodes.some(({ raft }) => raft.available && raft.leaderId === machine.id);
      return leads ? stopsAt(text) : finding(text);
    }
    return finding(
      `The deploy gives up ${name} without asking it. Its disk keeps a copy of the data and the cluster's secrets: wipe it ` +
        `before it is used again. ${ifBack}`,
    );
  });
  return [...silenceSentences(input).map(refused), ...ofGoing];
}

/** Which machines of `voters` may fail after the deploy, and what then; undefined without `hosts`. */
export function machinesSentence(
  { machines = [], situation }: Pick<ReviewInput, 'machines' | 'situation'>,
  voters: readonly number[],
): string | undefined {
  const active = machines.filter((machine) => isActive(machine) && voters.includes(machine.id));
  if (active.length === 0) return undefined;
  const may = toleratedFailures(active.length);
  const all = list(active.map(({ id, address }) => `${id} (${address})`));
  const silent = silentMachines(situation).filter(({ id }) => voters.includes(id));
  if (silent.length > 0)
    return `${all}. No answer comes from ${list(silent.map(({ id }) => `machine ${id}`))} now. With ${may + 1} down, writes stop.`;
  if (may === 0) return `${all}. If any of them fails, writes stop until it is back.`;
  return (
    `${all}. Any ${count(may, 'machine')} may fail: another server takes over if the primary was there, and no acknowledged ` +
    `write is lost. With ${may + 1} down, writes stop.`
  );
}
