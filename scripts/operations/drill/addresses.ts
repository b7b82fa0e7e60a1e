/** The addresses at which the drill has clients, and how a client finds its server there. */
import type { Endpoint } from '../../../cluster/endpoints.js';
import { commandName } from '../../../base/commands.mjs';
import type { ClusterObjects, Docker } from '../../access/docker.js';
import type { Engine } from '../../access/engine.js';
import { compiledWordings } from '../../access/image/compiled-wordings.js';
import { logInAt, type Session } from '../../access/sql.js';
import { systemClock, within, type Clock } from '../../lib/clock.js';
import { codeOf, messageOf } from '../../lib/errors.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import { addressKinds, addressText, type AddressName } from './result.js';
import type { Login } from './scratch.js';

interface Port {
  readonly engine: Engine;
  readonly endpoint: Endpoint;
}

export interface Address extends AddressName {
  /** One for each server, or the one of a pooler. */
  readonly ports: readonly Port[];
}

export interface ClientLogin extends Login {
  readonly prefersTls: boolean;
}

export const applicationName = 'pgraft-drill';

/** Milliseconds. */
const timing = { answer: 5_000, retry: 50, standbyPreferred: 1_000, admission: 60_000 };

/** The URLs of all servers leave out the report replicas. */
export function addressesOf({ containers, poolers = [] }: ClusterObjects, { engineOf }: Docker): Address[] {
  const portAt = (container: string, endpoint: Endpoint | undefined) =>
    endpoint === undefined ? [] : [{ engine: engineOf(container), endpoint }];
  const servers = containers.flatMap(({ container, postgres, reportReplica }) =>
    reportReplica ? [] : portAt(container, postgres),
  );
  const ofPoolers = poolers.flatMap(({ container, leads, postgres, session, machine }): Address[] => {
    const place = machine === undefined ? {} : { machine };
    return [
      { kind: 'session', ...place, ports: portAt(container, session) },
      { kind: leads === 'primary' ? 'pool' : 'read-pool', ...place, ports: portAt(container, postgres) },
    ];
  });
  const all: Address[] = [{ kind: 'servers', ports: servers }, { kind: 'standbys', ports: servers }, ...ofPoolers];
  return addressKinds.flatMap((kind) => all.filter((address) => address.kind === kind && address.ports.length > 0));
}

async function logIn({ engine, endpoint }: Port, { prefersTls, ...login }: ClientLogin, end?: AbortSignal) {
  // This overrides PGOPTIONS, most of which PgBouncer would refuse.
  const options = `-c application_name=${applicationName}`;
  const limits = { connectionTimeoutMillis: timing.answer, ...(end && { end }) };
  return logInAt(engine, endpoint, { ...login, options, ...limits }, prefersTls);
}

/** A server refuses with SQLSTATE 28000, and so does the session address. PgBouncer's codes tell nothing. */
function isRefusedByAddress(error: unknown): boolean {
  const message = messageOf(error);
  return (
    codeOf(error) === '28000' || message === 'login rejected' || compiledWordings['outside-allow-from'].test(message)
  );
}

/**
 * Whether `allowFrom` admits the drill at every port of the address. One closed server is enough, because it may become
 * the primary.
 *
 * @throws UserError when a port gives neither answer
 */
export async function isOpen(address: Address, login: ClientLogin, clock: Clock): Promise<boolean> {
  const admits = async (port: Port) => {
    try {
      closeSession(await logIn(port, login));
      return found(true);
    } catch (error) {
      return isRefusedByAddress(error) ? found(false) : notYet(messageOf(error));
    }
  };
  // a standby knows the new role only when it has replayed it
  const waiting = { deadline: timing.admission, fix: `see ${commandName('status')}`, clock };
  const answers = address.ports.map(async (port) =>
    waitUntil(`a login at ${addressText(address)}`, async () => admits(port), waiting),
  );
  return (await Promise.all(answers)).every(Boolean);
}

/**
 * Logs in until it has a session that suits the address. It tries all servers at once, so that the time depends on the
 * cluster, and not on the order of a URL.
 *
 * @param onProblem is told each failure on the way
 * @throws only when `end` is aborted
 */
export async function openSession(
  address: Address,
  login: ClientLogin,
  { end, onProblem }: { readonly end: AbortSignal; readonly onProblem: (problem: string) => void },
): Promise<Session> {
  const begun = systemClock.now();
  const suits = async ({ client }: Session) => {
    if (address.kind !== 'servers' && address.kind !== 'standbys') return true;
    const asking = client.query<{ standby: boolean }>('select pg_is_in_recovery() as standby');
    const isStandby = (await within(timing.answer, 'the server', asking)).rows[0]?.standby === true;
    if (address.kind === 'servers') return !isStandby;
    return isStandby || systemClock.now() - begun >= timing.standbyPreferred;
  };
  const search = new AbortController();
  const stop = () => {
    search.abort();
  };
  const isOver = () => search.signal.aborted;
  const tryPort = async (port: Port): Promise<Session> => {
    let session: Session | undefined;
    while (!isOver()) {
      try {
        session ??= await logIn(port, login, search.signal);
        if ((await suits(session)) && !isOver()) {
          stop();
          return session;
        }
      } catch (error) {
        if (!isOver()) onProblem(messageOf(error));
        session?.stream.destroy();
        session = undefined;
      }
      await systemClock.sleep(timing.retry);
    }
    if (session !== undefined) closeSession(session);
    throw new Error('the search has ended');
  };
  end.throwIfAborted();
  end.addEventListener('abort', stop);
  return Promise.any(address.ports.map(tryPort)).finally(() => {
    end.removeEventListener('abort', stop);
  });
}

/** Says goodbye without waiting for an answer, so that the server logs no lost connection. */
export function closeSession({ client, stream }: Session): void {
  client.end().catch(() => undefined);
  stream.destroy();
}
