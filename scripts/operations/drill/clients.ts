/** Puts a client at each address that admits the drill. It changes no access rule. */
import { commandName } from '../../../base/commands.mjs';
import type { Live } from '../../access/open.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import { list } from '../../plan/format.js';
import { isInForce, readTls } from '../../state/tls-state.js';
import { addressesOf, closeSession, isOpen, openSession, type Address, type ClientLogin } from './addresses.js';
import { addressText, takesWrites } from './result.js';
import { superuserOf, type Login } from './scratch.js';
import type { ClientAddress, Traffic } from './traffic.js';

/** Milliseconds. */
const deadline = 60_000;

export interface Clients {
  readonly addresses: readonly ClientAddress[];
  /** What `allowFrom` keeps the drill from trying. */
  readonly notTried: readonly string[];
}

export async function chooseClients(live: Live, scratch: Login): Promise<Clients> {
  const login = { ...scratch, prefersTls: isInForce(readTls(live.prefix)) };
  const all = addressesOf(await live.docker.objects(live.prefix), live.docker);
  const answers = await Promise.all(all.map(async (address) => isOpen(address, login, live.clock)));
  const open = all.filter((_, index) => answers[index]);
  const closed = all.filter((address) => !open.includes(address));
  const addresses = open.map((address) => clientAt(address, login));
  if (closed.length === 0) return { addresses, notTried: [] };
  const skip = `The drill skipped ${list(closed.map(addressText))}, because allowFrom does not admit its clients there.`;
  if (open.some(takesWrites)) return { addresses, notTried: [skip] };
  // Without writes the drill would prove nothing. No list limits the superuser at a server, and every command logs in so.
  const superuser = { ...login, user: 'postgres', password: superuserOf(live).password };
  const servers = all.filter(({ kind }) => kind === 'servers').map((address) => clientAt(address, superuser));
  return {
    addresses: [...servers, ...addresses],
    notTried: [`${skip} It wrote to the primary as the role postgres instead, as the other commands do.`],
  };
}

function clientAt(address: Address, login: ClientLogin): ClientAddress {
  return {
    ...address,
    async connect(options) {
      const session = await openSession(address, login, options);
      return {
        query: async (text) => session.client.query(text),
        close() {
          closeSession(session);
        },
      };
    },
  };
}

/** Waits until every client has an answer to a statement that it sends from now on. @throws UserError naming the others */
export async function awaitServed(traffic: Traffic, { clock }: Live, progress: (line: string) => void): Promise<void> {
  const now = clock.now();
  const probe = async () => {
    const unserved = traffic.unservedSince(now);
    return Promise.resolve(unserved.length === 0 ? found(true) : notYet(unserved.join('; ')));
  };
  await waitUntil('an answer at every address', probe, {
    deadline,
    fix: `see ${commandName('status')}`,
    clock,
    progress,
  });
}
