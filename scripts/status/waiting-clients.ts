/** Remarks on clients that have waited long. That is no fault of the cluster, so it stays healthy and a deploy goes on. Pure. */
import prettyMs from 'pretty-ms';
import { commandName } from '../../base/commands.mjs';
import { statusLimit } from '../../cluster/health-limits.js';
import type { WaitingClients } from '../access/view-details.js';
import { findNode, type ClusterView } from '../access/view.js';

export function waitingRemarks(view: ClusterView): string[] {
  const diagnose = commandName('diagnose');
  return [
    ...(view.pressures ?? []).flatMap(({ id, waiting }) =>
      remarkOn(findNode(view, id)?.container ?? `node ${id}`, waiting, 'a lock', `${diagnose} shows who holds it`),
    ),
    ...(view.poolers ?? []).flatMap(({ container, waiting }) =>
      remarkOn(container, waiting, 'a connection of a pool', `${diagnose} shows what keeps the pool busy`),
    ),
  ];
}

function remarkOn(container: string, waiting: WaitingClients | null | undefined, what: string, advice: string) {
  if (waiting === undefined || waiting === null || waiting.longestSeconds < statusLimit('PgraftClientsWait')) return [];
  const time = prettyMs(waiting.longestSeconds * 1000, { unitCount: 2 });
  const finding =
    waiting.clients === 1
      ? `1 client has waited ${time} for ${what}`
      : `${waiting.clients} clients wait for ${what}, and the first has waited ${time}`;
  return [`${container}: ${finding}; ${advice}`];
}
