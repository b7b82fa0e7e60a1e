/**
 * Servers that still answer at the address of a machine that is marked lost. After a recover they may be a second
 * cluster (safety.md R38). A silent address proves nothing, and is not mentioned.
 */
import * as z from 'zod';
import type { Endpoint } from '../../cluster/endpoints.js';
import { machineName, withoutLost } from '../../cluster/hosts.js';
import type { ClusterObjects } from '../access/docker.js';
import { httpGet, type Connector } from '../access/http-get.js';
import type { ClusterView } from '../access/view.js';
import { isHeard } from './machine-advice.js';
import type { LostServer } from '../access/view-details.js';

/** Milliseconds. A dead machine takes all of it. */
const deadline = 2_000;
/** Characters. The address may be a stranger's by now. */
const longestAnswer = 65_536;

const schema = z.object({
  database_system_identifier: z.string(),
  pgraft: z.object({ writable: z.boolean() }).optional(),
});

/** Asks the health port, which takes no password, from every machine that answers: firewalls differ. */
export async function readLostServers(
  docker: { engineOf(container: string): Connector },
  { containers }: Pick<ClusterObjects, 'containers'>,
  view: ClusterView,
): Promise<LostServer[]> {
  const { machines = [], nodes } = view;
  const systems = nodes.flatMap(({ postgres }) => (postgres.accepting ? [postgres.systemIdentifier] : []));
  // a replacement may have the same address
  const isTaken = (address: string) => withoutLost(machines).some((one) => one.address === address);
  const lost = machines.filter(({ id, state, address }) => state === 'lost' && !isTaken(address) && !isHeard(view, id));
  const asked = lost.map(async ({ id, address: host }) => {
    const answers = await Promise.all(
      containers.map(async ({ container, healthPort: port }) =>
        port === undefined ? undefined : askHealth(docker.engineOf(container), { host, port }),
      ),
    );
    const own = answers.filter((answer) => answer && systems.includes(answer.database_system_identifier));
    return own.length === 0 ? [] : [{ id, writable: own.some((answer) => answer?.pgraft?.writable === true) }];
  });
  return (await Promise.all(asked)).flat();
}

/** Undefined unless a server answers in time. */
async function askHealth(engine: Connector, endpoint: Endpoint): Promise<z.infer<typeof schema> | undefined> {
  return httpGet(engine, endpoint, { path: '/liveness', what: 'the health check', deadline, longest: longestAnswer })
    .then(({ body }) => schema.parse(JSON.parse(body)))
    .catch(() => undefined);
}

/** Pure. */
export function lostServerProblems({ machines = [], lostServers = [] }: ClusterView): string[] {
  return machines
    .filter(({ id }) => lostServers.some((server) => server.id === id && server.writable))
    .map(
      (machine) =>
        `${machineName(machine)} is marked lost, but its server at ${machine.address} accepts writes, which the others ` +
        'do not get; shut that machine down, and keep its data if applications have written there',
    );
}
