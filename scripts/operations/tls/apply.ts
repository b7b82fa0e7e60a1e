/**
 * Brings a cluster's TLS to what is declared, by reloads alone. It can be interrupted at any point and run again,
 * because it begins at the stage that all servers have reached.
 */
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { declaredTls, type DeclaredTls } from '../../../cluster/tls.js';
import { clusterTopology } from '../../../cluster/topology.js';
import { currentArchive, readArchives, type Archive } from '../../state/archives.js';
import { dueAt, firstIn, namesMissing, namesOf } from '../../../cluster/certificates.js';
import { systemClock } from '../../lib/clock.js';
import { UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { readSecrets, secretsPath } from '../../state/secrets.js';
import {
  hasAuthority,
  readTls,
  serverLines,
  signerOf,
  stageOf,
  stages,
  trustedBy,
  writeTls,
  type Identity,
  type TlsState,
} from '../../state/tls-state.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import { problemsOfMembers } from '../../status/health.js';
import { answeringObjects, type Docker } from '../../access/docker.js';
import { answersIn, type Observation } from '../../access/observation.js';
import { copyTls } from '../../access/server-tls.js';
import type { ClusterView } from '../../access/view.js';
import { issueCertificate } from './issue.js';
import { newestAuthority, type Archives } from './newest-authority.js';
import { resendToServers, sendToCompanions, sendToServers, type SendTools } from '../shared/send-tls.js';
import { usersIdentity } from './users-certificate.js';

export interface TlsTools extends SendTools {
  readonly report: Report;
  /** Reads the current state of the cluster. */
  readonly look: () => Promise<ClusterView | undefined>;
  /** A certificate of the user's is taken from the servers, and not from its files. @default false */
  readonly keepsUsersCertificate?: boolean;
}

const healthyDeadline = 120_000;

/** By stage. */
const titles = [
  'TLS is off',
  'the servers have the certificate, and reach each other without TLS',
  'the servers reach each other with TLS',
  'the servers refuse each other without TLS, and clients may use it',
  'clients without TLS are refused',
];

/**
 * Call before the bootstrap. A cluster that has not formed has no clients, and gets its TLS at once. In a formed one,
 * the certificate gets the names of new servers before they serve anybody.
 *
 * @param restored the archive that the cluster begins with, whose CA it keeps
 */
export async function prepareTls(
  cluster: HookCluster,
  restored: Archive | undefined,
  tools: Pick<TlsTools, 'docker' | 'report'>,
): Promise<void> {
  const { prefix, tls } = cluster;
  const present = readTls(prefix);
  if (readSecrets(secretsPath(prefix))?.formed === true) {
    // another CA has to reach the companions first, which applyTls() sees to
    const keepsAuthority = (tls?.certificate === undefined) === (present?.authorityKey !== undefined);
    if (tls === undefined || present === undefined || present.links === 'off' || !keepsAuthority) return;
    const identity = await wantedIdentity(cluster, { present }, tools);
    if (identity?.authority === present.authority) writeTls(prefix, withIdentity(present, identity));
    return;
  }
  await sendIdentity(cluster, await wantedIdentity(cluster, { present, archive: restored }, tools), tools);
}

/**
 * For servers that do not reach each other, as those of a standby cluster: they need no stages.
 *
 * @param source the archive whose CA replaces the present one
 */
export async function sendTlsAtOnce(
  cluster: HookCluster,
  source: Archive | undefined,
  tools: Pick<TlsTools, 'docker' | 'report'>,
): Promise<void> {
  const { prefix, tls } = cluster;
  const { state } = await copyTls(prefix, tools.docker);
  // a certificate of the user's is taken from its files, which a command may not have
  const present = source !== undefined && tls !== undefined && tls.certificate === undefined ? undefined : state;
  const identity = await wantedIdentity(cluster, { present, archive: source }, tools);
  // they keep the TLS of the time when the cluster served, and a promotion would find no trace of it
  if (tls === undefined && identity !== undefined) {
    const off = withIdentity(undefined, identity);
    await sendToCompanions(await answeringObjects(prefix, tools.docker), off, { ...tools, clock: systemClock });
  }
  await sendIdentity(cluster, identity, tools);
}

async function sendIdentity(
  cluster: HookCluster,
  identity: Identity | undefined,
  { docker, report }: Pick<TlsTools, 'docker' | 'report'>,
): Promise<void> {
  const { prefix, tls } = cluster;
  if (identity === undefined) return;
  const state = { ...withIdentity(undefined, identity), ...stages[declaredStage(tls)] };
  writeTls(prefix, state);
  await report.step(tls === undefined ? 'TLS is off' : 'the servers have their certificate', async () =>
    sendToServers(serversOf(cluster), state, docker),
  );
}

/**
 * Call when the cluster is healthy. It also repairs a container that has lost its certificate, and renews one of the
 * cluster's CA that expires soon.
 *
 * @returns what the servers have now; undefined if TLS was off and stays so
 * @throws UserError naming the container; the cluster goes on working at the stage that it has reached
 */
export async function applyTls(cluster: HookCluster, tools: TlsTools): Promise<TlsState | undefined> {
  const { prefix, tls, machines } = cluster;
  const { docker, report } = tools;
  // checkAndPrepareDeploy() has asked the servers
  if (tls === undefined && (readTls(prefix)?.links ?? 'off') === 'off') return undefined;
  const servers = serversOf(cluster);
  const { state: present, silent } = await copyTls(prefix, docker, { servers });
  if (silent.length > 0)
    throw new UserError(`TLS was not changed: ${silent.join('; ')}; see ${commandName('status')}, then deploy again`);
  // without TLS the servers have no CA, and this folder may have one that was replaced since
  const archive = signerOf(present) === undefined || present?.links === 'off' ? currentArchive(prefix) : undefined;
  const earlier = archive === undefined ? [] : readArchives(prefix).filter(({ name }) => name < archive.name);
  const kept = tools.keepsUsersCertificate === true && tls?.certificate !== undefined ? present : undefined;
  const identity = kept ?? (await wantedIdentity(cluster, { present, archive, earlier }, tools));
  if (identity === undefined) return undefined;
  const to = declaredStage(tls);
  // servers with hosts never had another stage
  const from = machines === undefined ? Math.max(1, present === undefined ? 0 : stageOf(present)) : to;
  let state = withIdentity(present, identity);
  for (let stage = from; ; stage += Math.sign(to - from)) {
    const next = { ...state, ...stages[stage] };
    state = await report.step(titles[stage] ?? '', async (progress) => {
      // a standby that cannot stream any more must stay the only one
      const afterEach = from === to ? undefined : async () => awaitHealth(tools, progress);
      const isRepeated = machines !== undefined && present !== undefined && serverLines(present) === serverLines(next);
      return spread(next, { prefix, servers, afterEach, isRepeated }, tools);
    });
    if (stage === to) return state;
  }
}

/**
 * The TLS of a cluster with `hosts`, if every server has stored it, shows its certificate, and needs no new one. Those
 * servers have no stages, so the certificate that they show proves that they have reloaded. It only reads local files.
 *
 * @param shown the fingerprint that each server shows
 */
export function settledTls(
  cluster: HookCluster,
  seen: Observation<'tls'>,
  shown: ReadonlyMap<string, string | undefined>,
  keepsUsersCertificate: boolean,
): TlsState | undefined {
  const { prefix, tls, machines } = cluster;
  const state = readTls(prefix);
  if (tls === undefined || machines === undefined || state === undefined) return undefined;
  if (state.formerAuthorities !== undefined || stageOf(state) !== declaredStage(tls)) return undefined;
  const isInForce = answersIn(seen, 'tls', serversOf(cluster)).every(
    (one) =>
      one.ok &&
      one.stdout === serverLines(state) &&
      shown.get(one.container) === firstIn(state.certificate).fingerprint256,
  );
  if (!isInForce || !hasAuthority(prefix, state)) return undefined;
  if (tls.certificate === undefined) return signerOf(state) !== undefined && isCurrent(state, tls) ? state : undefined;
  return keepsUsersCertificate || usersIdentity(tls, state) === state ? state : undefined;
}

/**
 * For taking over a running cluster, whose new state says that the declared TLS has been applied.
 *
 * @throws UserError if the servers have TLS and none is declared: the next deploy would turn it off without a warning
 */
export async function adoptTls(declared: ClusterSettings, docker: Docker): Promise<void> {
  const { prefix } = declared;
  const tls = declaredTls(declared, clusterTopology(declared));
  const { state } = await copyTls(prefix, docker);
  if (state === undefined || stageOf(state) <= declaredStage(tls)) return;
  const settings = state.clients === 'require' ? 'tls and requireTls' : 'tls';
  throw new UserError(
    `nothing was taken over into the Terraform state, because the next deploy would turn off or weaken TLS: cluster ${prefix} runs with ${settings}; declare that in your settings, then run this again`,
  );
}

/** `present` with another certificate. Until all containers have that, its CA and the former ones are trusted. */
export function withIdentity(present: TlsState | undefined, identity: Identity): TlsState {
  const { certificate, key, authority, authorityKey } = identity;
  const { links, clients } = present ?? stages[0];
  const isMixed = present !== undefined && links !== 'off' && trustedBy(present) !== authority;
  return {
    certificate,
    key,
    authority,
    authorityKey,
    links,
    clients,
    ...(isMixed && { formerAuthorities: trustedBy(present) }),
  };
}

interface Recipients {
  readonly prefix: string;
  readonly servers: readonly string[];
  /** Some servers are left out, so former CAs stay trusted. @default false */
  readonly isPartial?: boolean;
  /** The servers of `hosts` have this state, unless one has lost it or missed its certificate. @default false */
  readonly isRepeated?: boolean;
  /** Awaited after each server. */
  readonly afterEach?: (() => Promise<void>) | undefined;
}

/**
 * Sends `state` to the running companions and to `servers`. The companions come first, because they must trust a CA
 * before a server uses it.
 *
 * @returns what they all have now
 */
export async function spread(
  state: TlsState,
  { prefix, servers, isPartial = false, isRepeated = false, afterEach }: Recipients,
  tools: SendTools,
): Promise<TlsState> {
  // first: the only copy of a CA's key must never be on a server that can be lost. `off` is true only afterwards
  if (state.links !== 'off') writeTls(prefix, state);
  const objects = await answeringObjects(prefix, tools.docker);
  await sendToCompanions(objects, state, tools);
  if (isRepeated) await resendToServers(servers, state, tools.docker);
  else await sendToServers(servers, state, tools.docker, afterEach);
  const settled = isPartial ? state : { ...state, formerAuthorities: undefined };
  if (settled.formerAuthorities !== state.formerAuthorities) await sendToCompanions(objects, settled, tools);
  writeTls(prefix, settled);
  return settled;
}

function declaredStage(tls: DeclaredTls | undefined): number {
  return tls === undefined ? 0 : stageOf({ links: 'require', clients: tls.required ? 'require' : 'allow' });
}

function serversOf({ nodes }: HookCluster): string[] {
  return nodes.map(({ container }) => container);
}

/**
 * The user's certificate, or one of the cluster's CA. A CA is made only if neither `present` nor `archive` has one.
 *
 * @returns undefined if TLS is off and stays so
 */
async function wantedIdentity(
  cluster: HookCluster,
  { present, ...archives }: Archives & { readonly present: TlsState | undefined },
  tools: Pick<TlsTools, 'docker' | 'report'>,
): Promise<Identity | undefined> {
  const { tls } = cluster;
  if (tls === undefined) return present?.links === 'off' ? undefined : present;
  const users = usersIdentity(tls, present);
  if (users !== undefined) return users;
  const signer = await newestAuthority(cluster, signerOf(present), archives, tools);
  if (present !== undefined && present.authority === signer?.authority && isCurrent(present, tls)) return present;
  return issueCertificate({ prefix: cluster.prefix, names: tls.names, signer });
}

function isCurrent({ certificate }: Identity, { names }: DeclaredTls): boolean {
  const leaf = firstIn(certificate);
  const hasTheNames = namesMissing(leaf, names).length === 0 && namesOf(leaf).length === names.length;
  return hasTheNames && Date.now() < dueAt(leaf);
}

async function awaitHealth({ look, clock }: TlsTools, progress: (line: string) => void): Promise<void> {
  const probe = async () => {
    const view = await look();
    const problems = view === undefined ? ['no container of the cluster is left'] : problemsOfMembers(view);
    return problems.length === 0 ? found(true) : notYet(problems.join('; '));
  };
  const fix = `see ${commandName('logs')}, then deploy again: it resumes from here`;
  await waitUntil('the servers to work together', probe, { deadline: healthyDeadline, fix, clock, progress });
}
