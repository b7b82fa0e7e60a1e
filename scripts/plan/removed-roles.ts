/** What the review says of the roles that are removed from the code. Pure. */
import { shownName } from '../../cluster/catalog.js';
import type { Jobs } from '../catalog/jobs.js';
import { describeSessions } from '../catalog/open-sessions.js';
import { listSome } from './format.js';
import type { OpenSessions } from './sessions.js';

interface Use {
  /** Undefined if no server was asked. */
  readonly sessions?: OpenSessions | undefined;
  readonly jobs?: Jobs | undefined;
}

/** @param lockedOut those of the `removed` roles that may still log in */
export function reviewRemovedRoles(
  removed: readonly string[],
  lockedOut: readonly string[],
  { sessions, jobs }: Use,
): { readonly dangers: string[]; readonly warnings: string[] } {
  const clients = sessions?.clients.filter(({ role }) => removed.includes(role)) ?? [];
  const stopped = jobs?.found.filter(({ role }) => lockedOut.includes(role)) ?? [];
  const used = removed.filter((name) => [...clients, ...stopped].some(({ role }) => role === name));
  const effects = [
    ...(clients.length === 0 ? [] : [`ends ${listSome(describeSessions(clients))}`]),
    ...(stopped.length === 0 ? [] : [`stops ${listSome(stopped.map(({ words }) => words))}`]),
  ];
  const unread = jobs?.unread.map(({ database }) => shownName(database)) ?? [];
  const unknown =
    sessions === undefined || jobs === undefined
      ? ' Open sessions, jobs and subscriptions were not read; the deploy ends those too.'
      : unread.length === 0
        ? ''
        : ` The jobs in ${listSome(unread)} cannot be read; the deploy stops those of a removed role too.`;
  return {
    dangers:
      used.length === 0
        ? []
        : [
            `The code no longer declares ${rolesNamed(used)}, which ${used.length === 1 ? 'is' : 'are'} still in use: the deploy ${effects.join(', and ')}.`,
          ],
    warnings:
      lockedOut.length === 0
        ? []
        : [
            `The deploy takes away the login of ${rolesNamed(lockedOut)}, which the code no longer declares. A role keeps its objects and its password, so declaring it again undoes that.${unknown}`,
          ],
  };
}

function rolesNamed(roles: readonly string[]): string {
  return `${roles.length === 1 ? 'role' : 'roles'} ${listSome(roles.map(shownName))}`;
}
