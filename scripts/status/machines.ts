/** The machines of `hosts` on the status page: which may fail, and what then. Pure. */
import { majority } from '../../cluster/quorum.js';
import { findNode, primaryOf, type ClusterView, type MachineView } from '../access/view.js';
import { missingDiskOf } from './disks.js';
import { failoverSafety } from './failover.js';
import type { Paint } from './format.js';
import { problemOf, votersOf } from './health.js';
import { isHeard, lostAdvice } from './machine-advice.js';
import { zoneLines } from './zones.js';

/** The machines with a server, any one of which could fail now while writes go on. */
export function machinesThatMayFail(view: ClusterView): number[] {
  const primary = primaryOf(view);
  if (primary === undefined) return [];
  const voters = votersOf(view);
  const healthy = voters.filter((id) => problemOf(view, id) === undefined);
  const mayFail = (id: number) =>
    id === primary.id
      ? failoverSafety(view).safe
      : healthy.filter((other) => other !== id).length >= majority(voters.length);
  return (view.machines ?? [])
    .filter(({ id, problem }) => problem === undefined && findNode(view, id) !== undefined && mayFail(id))
    .map(({ id }) => id);
}

/** The Machines block. */
export function machineLines(view: ClusterView, paint: Paint): string[] {
  const { machines = [] } = view;
  const mayFail = machinesThatMayFail(view);
  const dead = machines
    .filter(({ id, state, problem }) => state !== 'lost' && problem !== undefined && findNode(view, id) !== undefined)
    .map(({ id }) => id)
    .filter((id) => !isHeard(view, id) && missingDiskOf(view, id) === undefined);
  return [
    ...machines.map((machine) => `Machine ${machine.id} : ${machine.ssh}, ${stateOf(machine)}`),
    ...zoneLines(view, paint),
    ...(dead.length === 0 ? [] : [paint.notable(`- ${lostAdvice(machines, dead, view.members)}`)]),
  ];

  function stateOf({ id, address, state, problem }: MachineView): string {
    const node = findNode(view, id);
    const returned = view.lostServers?.find((server) => server.id === id);
    if (returned?.writable === true) return paint.bad(`marked lost, but its server at ${address} accepts writes`);
    if (returned !== undefined)
      return paint.notable(
        `marked lost, but its server at ${address} still answers; save what you need from that machine, and then wipe the machine`,
      );
    const disk = missingDiskOf(view, id);
    if (disk !== undefined) return paint.bad(`its disk is not mounted at ${disk.mountPoint}`);
    if (state !== 'active' && node === undefined) {
      // its server and volume are listed unless the machine does not answer
      const isDone = problem === undefined || view.members.length > 0;
      // while a lost machine is listed, the status watches its address and the firewall lets its server learn to stop
      const when = state === 'lost' ? 'once that machine is wiped or gone for good' : 'after the deploy';
      return isDone ? `${state}, and its server is no longer a member; ${when}, delete its line from hosts` : state;
    }
    if (problem !== undefined) return paint.bad(state === 'lost' ? 'marked lost' : 'does not answer');
    if (node === undefined) return paint.notable('has no server yet');
    const server = `${state === 'leaving' ? 'leaving, ' : ''}${node.container} at ${address}`;
    const primary = primaryOf(view);
    if (primary === undefined) return server;
    if (!mayFail.includes(id)) return `${server}, ${paint.notable('must not fail: writes would stop')}`;
    return `${server}, ${paint.good(`may fail: ${id === primary.id ? 'another server takes over' : 'writes go on'}`)}`;
  }
}
