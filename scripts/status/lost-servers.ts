/**
 * Servers that still answer at the address of a machine that is marked lost. After a recover they may be a second
 * cluster (safety.md R38). A silent address proves nothing, and is not mentioned.
 */
import type { Duplex } from 'node:stream';
import * as z from 'zod';
import type { Endpoint } from '../../cluster/endpoints.js';
import { machineName, withoutLost } from '../../cluster/hosts.js';
import { within } from '../lib/clock.js';
import type { ClusterObjects } from '../access/docker.js';
import type { ClusterView } from '../access/view.js';
import { isHeard } from './machine-advice.js';
import type { LostServer } from '../access/view-details.js';

/** What is used of an Engine. */
interface Connector {
  connect(endpoint: Endpoint): Duplex;
}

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
  const socket = engine.connect(endpoint);
  const read = async () => {
    let text = '';
    socket.write('GET /liveness HTTP/1.0\r\n\r\n');
    for await (const part of socket) {
      text += String(part);
      if (text.length > longestAnswer) break;
    }
    return schema.parse(JSON.parse(text.slice(text.indexOf('\r\n\r\n'))));
  };
  return within(deadline, 'the health check', read())
    .catch(() => undefined)
    .finally(() => socket.destroy());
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
