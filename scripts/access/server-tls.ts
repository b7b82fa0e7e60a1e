/** Reads a cluster's TLS from its servers. Another operator may have changed it, and this machine may never have had it. */
import type { Endpoint } from '../../cluster/endpoints.js';
import { certificatesIn, newestOf, pemOf } from '../../cluster/certificates.js';
import { readServerLines, readTls, stageOf, stages, writeTls, type TlsState } from '../state/tls-state.js';
import { runningServers, type Docker } from './docker.js';
import { answersIn, askEach, type ContainerAnswer, type Observation } from './observation.js';
import { servedCertificate } from './served-certificate.js';

export interface FoundTls {
  /** Undefined if neither a server that answered nor this machine has any. */
  readonly state: TlsState | undefined;
  /** For each server that gave no answer, its name and the cause. */
  readonly silent: readonly string[];
}

export interface Asking {
  /** @default - all that run on the machines that answer */
  readonly servers?: readonly string[];
  /** Milliseconds. @default 20000 */
  readonly deadline?: number;
}

type Answer = { readonly state: TlsState } | { readonly silent: string } | 'none' | 'damaged';

/** tlsIn() for a caller without an observation. */
export async function findTls(prefix: string, docker: Docker, asking: Asking = {}): Promise<FoundTls> {
  const { servers = await runningServers(prefix, docker), deadline = 20_000 } = asking;
  return tlsOf(prefix, await askEach(docker, servers, 'tls', { deadline }), docker.machines !== undefined);
}

/** What the servers have; this machine's copy if they cannot tell. Writes nothing. @param servers as in Asking */
export function tlsIn(seen: Observation<'tls'>, servers?: readonly string[]): FoundTls {
  return tlsOf(seen.prefix, answersIn(seen, 'tls', servers), seen.objects.machines !== undefined);
}

/** tlsIn() for the answers of askEach(). */
export function tlsOf(prefix: string, parts: readonly ContainerAnswer[], hasHosts: boolean): FoundTls {
  const answers = parts.map(answerOf);
  const given = answers.filter((answer) => typeof answer === 'object');
  const silent = given.flatMap((answer) => ('silent' in answer ? answer.silent : []));
  const stored = readTls(prefix);
  const common = commonState(
    given.flatMap((answer) => ('state' in answer ? answer.state : [])),
    stored,
  );
  if (common !== undefined) return { state: common, silent };
  // an emptied server has none either, and one with hosts cannot turn it off
  const isOff = !hasHosts && answers.length > 0 && answers.every((answer) => answer === 'none');
  return { state: stored && isOff ? { ...stored, ...stages[0] } : stored, silent };
}

/** findTls(), and brings this machine's copy up to date. */
export async function copyTls(prefix: string, docker: Docker, asking: Asking = {}): Promise<FoundTls> {
  return keepTls(prefix, await findTls(prefix, docker, asking));
}

/** Brings this machine's copy up to date. */
export function keepTls(prefix: string, found: FoundTls): FoundTls {
  if (found.state !== undefined) writeTls(prefix, found.state);
  return found;
}

/**
 * Whether findTls() is worth its commands in the containers. Most clusters have no TLS, and a handshake tells that sooner.
 *
 * @param endpoints of the servers
 */
export async function mayHaveTls(prefix: string, docker: Docker, endpoints: readonly Endpoint[]): Promise<boolean> {
  if (docker.machines !== undefined || readTls(prefix) !== undefined) return true;
  const asked = endpoints.map(async (endpoint) => servedCertificate(docker.engineAt(endpoint), endpoint, 1_000));
  const shown = (await Promise.allSettled(asked)).flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  // silence is no answer: a busy machine misses that deadline
  return shown.length === 0 || shown.some((certificate) => certificate !== undefined);
}

function answerOf(answer: ContainerAnswer): Answer {
  const { container: server, problem } = answer;
  if (!answer.known) return { silent: `${server}: ${problem}` };
  const { ok, stdout, code } = answer;
  if (code === 'unsupported') return 'none';
  if (!ok) return code === 'tls-damaged' ? 'damaged' : { silent: `${server}: ${problem}` };
  if (stdout.trim() === '') return 'none';
  const state = readServerLines(stdout);
  return state === undefined ? 'damaged' : { state };
}

/** Servers differ after an interrupted change. The newest certificate counts, and the stage that all have reached. */
function commonState(states: readonly TlsState[], stored: TlsState | undefined): TlsState | undefined {
  // dates have whole seconds, so two certificates can tie
  const isStored = ({ certificate }: TlsState) => certificate === stored?.certificate;
  const newest = newestOf([...states.filter(isStored), ...states], ({ certificate }) => certificate);
  if (newest === undefined) return undefined;
  const others = states.map(({ authority }) => authority).filter((authority) => authority !== newest.authority);
  return {
    ...newest,
    ...(others.length > 0 && { formerAuthorities: pemOf(others.flatMap(certificatesIn)) }),
    ...stages[Math.min(...states.map(stageOf))],
  };
}
