/** Sends TLS to a cluster's containers. No session of a client ends for it. */
import type { Companion } from '../../../cluster/image-tag.js';
import { firstIn } from '../../../cluster/certificates.js';
import type { Clock } from '../../lib/clock.js';
import { UserError } from '../../lib/errors.js';
import { exporterLines, isInForce, poolerLines, readTls, serverLines, type TlsState } from '../../state/tls-state.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import { hostForCompanions, type ClusterObjects, type Docker, type Pooler } from '../../access/docker.js';
import { isUnanswered } from '../../access/docker-errors.js';
import { dockerOn } from '../../access/engine.js';
import { servedCertificate } from '../../access/served-certificate.js';
import { findTls } from '../../access/server-tls.js';
import { ofCompanion, ofNode, runIn, type ImageAnswer } from '../../access/image/client.js';

export interface SendTools {
  readonly docker: Docker;
  readonly clock: Clock;
}

interface Given {
  readonly state: TlsState;
  /** The hosts by which the companions reach them. */
  readonly servers: readonly string[];
}

const deadlines = { server: 60_000, companion: 20_000, handshake: 5_000, served: 30_000 };

/** Gives a new or emptied server what the others have. Call it before `configure`, which starts the clone. */
export async function sendTls(container: string, docker: Docker): Promise<void> {
  const state = readTls(container.replace(/-(primary|replica\d)$/, ''));
  if (state !== undefined && state.links !== 'off') await sendToServers([container], state, docker);
}

/**
 * One after the other: a standby connects again when its WAL gets or loses TLS, and commits need the others meanwhile.
 *
 * @param afterEach is awaited before the next server is changed
 */
export async function sendToServers(
  servers: readonly string[],
  state: TlsState,
  docker: Docker,
  afterEach?: () => Promise<void>,
): Promise<void> {
  for (const server of servers) {
    const options = { input: serverLines(state), deadline: deadlines.server };
    expectSent(server, await runIn(docker, server, ofNode('tls'), options), docker);
    await afterEach?.();
  }
}

/** All at once, for a state that the servers have already: no standby connects again. */
export async function resendToServers(servers: readonly string[], state: TlsState, docker: Docker): Promise<void> {
  const outcomes = await Promise.allSettled(servers.map(async (server) => sendToServers([server], state, docker)));
  for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
}

/** Gives companions what the servers have now. Call it before `configure`, so that they serve nobody without. */
export async function sendCompanionTls(
  companion: Companion,
  { containers, servers }: { readonly containers: readonly string[]; readonly servers: readonly string[] },
  { prefix, docker }: { readonly prefix: string; readonly docker: Docker },
): Promise<void> {
  const { state } = await findTls(prefix, docker);
  if (state === undefined) return;
  for (const container of containers)
    expectSent(container, await send(companion, container, { state, servers }, docker), docker);
}

/** Returns when each running pooler shows its clients the new state. @throws UserError */
export async function sendToCompanions(objects: ClusterObjects, state: TlsState, tools: SendTools): Promise<void> {
  const { poolers = [], exporter, exporters = exporter === undefined ? [] : [exporter] } = objects;
  const runs = ({ status }: { readonly status: string }) => status === 'running';
  const given = { state, servers: objects.containers.map(hostForCompanions) };
  await Promise.all([
    ...poolers.filter(runs).map(async (pooler) => sendToRunning('pooler', pooler, given, tools)),
    ...exporters.filter(runs).map(async ({ container }) => sendToRunning('exporter', { container }, given, tools)),
  ]);
}

async function sendToRunning(
  companion: Companion,
  { container, postgres }: Pick<Pooler, 'container'> & Partial<Pick<Pooler, 'postgres'>>,
  given: Given,
  { docker, clock }: SendTools,
) {
  const { state } = given;
  const wanted = isInForce(state) ? firstIn(state.certificate).fingerprint256 : undefined;
  // sent at each attempt, because the hook that configures a new pooler may send an earlier state meanwhile
  const probe = async () => {
    const outcome = await send(companion, container, given, docker);
    if (isReplaced(outcome)) return found(true);
    // a container that is stopped kills the command
    if (isUnanswered(outcome)) return notYet(outcome.problem);
    expectSent(container, outcome, docker);
    if (!outcome.stdout.includes('reloads') || postgres === undefined) return found(true);
    const served = await servedCertificate(docker.engineOf(container), postgres, deadlines.handshake);
    return served?.fingerprint256 === wanted ? found(true) : notYet('PgBouncer has not reloaded');
  };
  const fix = fixAt(container, docker);
  await waitUntil(`${container} to take its TLS settings`, probe, { deadline: deadlines.served, fix, clock });
}

async function send(companion: Companion, container: string, { state, servers }: Given, docker: Docker) {
  const input = (companion === 'pooler' ? poolerLines : exporterLines)(state, servers);
  return runIn(docker, container, ofCompanion(companion, 'tls'), { input, deadline: deadlines.companion });
}

/** Terraform replaces companions beside our hooks, those of versions without TLS always. Its successor is sent all. */
function isReplaced({ failure, code }: ImageAnswer): boolean {
  return failure === 'absent' || failure === 'stopped' || code === 'unsupported';
}

function expectSent(container: string, { ok, cause }: ImageAnswer, docker: Docker): void {
  if (ok) return;
  throw new UserError(`${container} did not take its TLS settings: ${cause}; ${fixAt(container, docker)}`);
}

function fixAt(container: string, docker: Docker): string {
  return `see ${dockerOn(docker.engineOf(container))} logs ${container}, then run this again: it resumes from here`;
}
