/** Refuses an edit that raises one standby limit and lowers another (safety.md R20), and says how to split it. Pure. */
import { consumersOf, type LimitChange } from './postgres.js';

interface Changes {
  readonly lowered: readonly LimitChange[];
  readonly raised: readonly LimitChange[];
}

/**
 * Why no order of the servers fits these changes, with the two deploys that make them; undefined when one does.
 *
 * @param servers how many the cluster has before the deploy. New ones copy the data only after the roll, but those that
 * leave may still be standbys during it
 */
export function limitConflict({ lowered, raised }: Changes, servers: number): string | undefined {
  if (servers <= 1 || lowered.length === 0 || raised.length === 0) return undefined;
  const describe = (some: readonly LimitChange[]) =>
    some.map(({ name, from, to }) => `${name} ${from} -> ${to}`).join(', ');
  // raising comes first, so that the load has room between the two deploys
  const kept = lowered.map((limit) => ({ ...limit, to: limit.from }));
  return (
    `${describe(raised)} is raised, which must reach the standbys first, and ${describe(lowered)} is lowered, which must reach the ` +
    `primary first; make the change in two deploys: first with ${declaring([...raised, ...kept])}, then with ${declaring([...raised, ...lowered])}`
  );
}

/** In a form that both JSON and TypeScript read. The other settings are left out, since they may be secrets. */
function declaring(limits: readonly LimitChange[]): string {
  const senders = limits.find(({ name }) => name === 'max_wal_senders');
  const entries = limits.filter((limit) => limit !== senders).map(({ name, to }) => `"${name}": ${to}`);
  const inSettings = `${entries.join(', ')} in postgresSettings`;
  if (senders === undefined) return inSettings;
  const consumers = consumersOf(senders.to);
  return `${inSettings} and ${consumers === undefined ? 'no maxConsumers' : `"maxConsumers": ${consumers}`}`;
}
