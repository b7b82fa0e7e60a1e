/** Tells how to give up machines. Pure. */
import { hostsOf, type Machine } from '../../../cluster/hosts.js';

/** The variable is named too, because a command does not run a user's stack, and knows only its last deploy. */
export function markLostAdvice(machines: readonly Machine[], ids: readonly number[]): string {
  const marked = machines.map((machine) =>
    ids.includes(machine.id) ? { ...machine, state: 'lost' as const } : machine,
  );
  const which = ids.length === 1 ? `machine ${ids.join()} is` : `machines ${ids.join(', ')} are`;
  return (
    `if ${which} gone for good, write state: 'lost' there in hosts; ` +
    `for commands this suffices: export PGRAFT_HOSTS='${JSON.stringify(hostsOf(marked))}'`
  );
}
