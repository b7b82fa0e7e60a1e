/**
 * Whether the machines' firewall is as the applied declaration says. Its faults are remarks: the cluster serves its
 * clients with open ports too, and a problem would stop the commands that repair them.
 */
import * as z from 'zod';
import { commandName } from '../../base/commands.mjs';
import { admissionOf, isSameAdmission, widened, type Admission } from '../../cluster/firewall.js';
import { hookClusterSchema } from '../../cluster/hook-input.js';
import { isLost, machineName } from '../../cluster/hosts.js';
import { declarationRecord } from '../access/declaration-record.js';
import type { Docker } from '../access/docker.js';
import { readFirewall, type FirewallState } from '../access/firewall.js';
import { recordFile } from '../access/image/paths.js';
import { readEach, type OnUnknown, type Sql } from '../access/sql.js';
import type { FirewallFault, FirewallView, MachineFirewall } from '../access/view-details.js';
import { answeringServers, findNode, primaryOf, type ClusterView } from '../access/view.js';
import { formerTableFault } from '../migrations/former-table-advice.js';

/** It has no row without the record. */
const query = `
  select file::jsonb #> '{value,cluster}' as declared
    from pg_read_file('${recordFile(declarationRecord.name)}', true) file where file is not null`;

/** A newer version may have added settings. */
const declared = z.object(hookClusterSchema.shape).pick({
  firewall: true,
  nodes: true,
  machines: true,
  poolers: true,
  exporters: true,
});

/**
 * The query joins those of the other details, and the machines are asked only if the declaration names networks.
 *
 * @returns undefined without `hosts`, or if no server tells the declaration
 */
export async function readFirewallView(
  { docker, sql }: { readonly docker: Pick<Docker, 'engines'>; readonly sql: Sql },
  view: ClusterView,
  deadline: number,
  onUnknown: OnUnknown,
): Promise<FirewallView | undefined> {
  if (view.machines === undefined) return undefined;
  const servers = answeringServers(view);
  const server = servers.find(({ id }) => id === primaryOf(view)?.id) ?? servers[0];
  const [cluster] = await readEach(
    server === undefined ? [] : [server],
    async ({ endpoint }) =>
      declared.optional().parse((await sql.query(endpoint, query, { deadline }))[0]?.['declared']),
    onUnknown,
  );
  if (cluster === undefined) return undefined;
  const admission = admissionOf(cluster);
  if (admission === undefined) return { setting: cluster.firewall ?? null, machines: [] };
  const asked = view.machines.filter((one) => !isLost(one) && cluster.nodes.some(({ id }) => id === one.id));
  const members = view.machines.filter(({ id }) => findNode(view, id) !== undefined).map(({ address }) => address);
  const machines = asked.map(async ({ id, problem }): Promise<MachineFirewall> => {
    const engine = docker.engines.find(({ machine }) => machine?.id === id);
    // a machine that has just been waited for in vain is not asked again
    if (engine === undefined || problem !== undefined) return { id, faults: [], problem: 'it does not answer' };
    const state = await readFirewall(engine, view.prefix);
    return state.kind === 'unknown'
      ? { id, faults: [], problem: state.problem }
      : { id, faults: faultsOf(state, admission, members) };
  });
  return { setting: admission.networks, machines: await Promise.all(machines) };
}

/** @param members the addresses of the machines that have a server */
function faultsOf(
  state: Exclude<FirewallState, { kind: 'unknown' }>,
  wanted: Admission,
  members: readonly string[],
): FirewallFault[] {
  const ofRules = (): FirewallFault[] => {
    if (state.kind === 'absent') return ['no-program'];
    if (state.admission === undefined) return ['missing'];
    // After an interrupted deploy, the rules rightly still cover a server or a port that is to go.
    const machines = state.admission.machines.filter((address) => members.includes(address));
    const expected = widened(wanted, { ...state.admission, machines, networks: [] });
    const faults: FirewallFault[] = state.isInForce ? [] : ['not-in-force'];
    return isSameAdmission(state.admission, expected) ? faults : [...faults, 'out-of-date'];
  };
  return [
    ...ofRules(),
    ...(state.kind === 'installed' && !state.isWatched ? (['not-watched'] as const) : []),
    ...(state.hasFormerTable === true ? (['former-table'] as const) : []),
    ...(state.lacksDockerRules === true ? (['no-docker-rules'] as const) : []),
  ];
}

const open = 'so its ports may be open to all';

/** Each completes a sentence about a machine. */
const faultTable: Readonly<Record<FirewallFault, { text: string; repair: 'provision' | 'start' }>> = {
  'no-program': { text: `lacks the firewall's program, ${open}`, repair: 'provision' },
  missing: { text: `has no firewall rules for this cluster, ${open}`, repair: 'start' },
  'not-in-force': { text: `has firewall rules that are not in force, ${open}`, repair: 'start' },
  'out-of-date': { text: 'has other firewall rules than the last deploy has declared', repair: 'start' },
  'not-watched': {
    text: 'does not watch its firewall rules, so they would not return after a flush',
    repair: 'provision',
  },
  'former-table': { text: formerTableFault, repair: 'provision' },
  'no-docker-rules': {
    text: "has lost Docker's own rules, which cuts off its containers until Docker is restarted",
    repair: 'provision',
  },
};

/** One for each machine. `provision` also loads rules that are missing, but leaves those that are out of date. Pure. */
export function firewallRemarks({ firewall, machines = [] }: ClusterView): string[] {
  return machines.flatMap((machine) => {
    const { faults = [], problem } = firewall?.machines.find(({ id }) => id === machine.id) ?? {};
    if (problem !== undefined) return `could not check the firewall of ${machineName(machine)}: ${problem}`;
    if (faults.length === 0) return [];
    const rows = faults.map((fault) => faultTable[fault]);
    const needsProvision = rows.some(({ repair }) => repair === 'provision');
    const then = needsProvision && faults.includes('out-of-date') ? `, and then ${commandName('start')},` : '';
    const command = `${commandName(needsProvision ? 'provision' : 'start')}${then}`;
    return `${machineName(machine)} ${rows.map(({ text }) => text).join('. It also ')}; ${command} repairs that`;
  });
}

/** What repairs the companions of machine `id`, if it is known to lack Docker's rules. Pure. */
export function dockerRestartAdvice({ firewall }: ClusterView, id: number | undefined): string | undefined {
  const isLacking = firewall?.machines.some((one) => one.id === id && one.faults.includes('no-docker-rules'));
  if (isLacking !== true) return undefined;
  return `Docker's own rules are gone on machine ${String(id)}, and ${commandName('provision')} restarts Docker there`;
}

/** Only if a server has reported that the code lacks the setting. Such code keeps working, so this is not even a remark. Pure. */
export function noFirewallLines({ prefix, firewall }: ClusterView): string[] {
  if (firewall?.setting !== null) return [];
  return [
    `Cluster ${prefix} has no setting firewall, so its ports may be open to all who reach its machines. ` +
      `Set it to the clients' networks, run ${commandName('provision')} and deploy, or set it to 'own' if you have a firewall of your own.`,
  ];
}
