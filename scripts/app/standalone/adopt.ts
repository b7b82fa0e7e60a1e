/** Adopts a running cluster into this checkout when its Terraform state is lost, is old or belongs to another checkout. */
import { existsSync, renameSync, rmSync } from 'node:fs';
import { commandName, projectNoun } from '../../../base/commands.mjs';
import { firstPort, portOf, portsInside } from '../../../cluster/endpoints.js';
import { hostsOf, isActive, type Hosts, type Machine } from '../../../cluster/hosts.js';
import { versionOfImage } from '../../../cluster/image-tag.js';
import { loadSettings, readRemembered, rememberedSettingsPath } from '../../../cluster/settings/load.js';
import { rememberedOf } from '../../../cluster/settings/page-port.js';
import { variableOf, type ClusterSettings, type Key } from '../../../cluster/settings/schema.js';
import { stalePath, statePath } from '../../../cluster/state-path.js';
import { clusterTopology } from '../../../cluster/topology.js';
import {
  beginFirstDeploy,
  changeRecord,
  finishFirstDeploy,
  isFirstDeployUnfinished,
  rememberSettings,
} from '../../state/deploy-record.js';
import { UserError } from '../../lib/errors.js';
import { reportReplicasAmong, withoutReportReplicas } from '../../../cluster/report-replicas.js';
import { findUnmanaged, listed } from '../../preflight/guards.js';
import { projectDirectory, removePrivateFile, writePrivateFile } from '../../lib/paths.js';
import { readProtection } from '../../access/protection.js';
import type { Report } from '../../lib/report.js';
import { secretsPath, writeSecrets, type Secrets } from '../../state/secrets.js';
import { deployedIds } from '../../state/terraform-state.js';
import type { Review } from '../../plan/review.js';
import type { ClusterObjects, Container, Docker, Pooler } from '../../access/docker.js';
import { readIdentity } from '../../access/identity.js';
import { withLive, type Live } from '../../access/open.js';
import { borrowSecrets } from '../../access/recover-secrets.js';
import { connectServerCommand } from '../../access/reconnect.js';
import { readExistingCluster } from '../../access/read.js';
import type { ClusterView } from '../../access/view.js';
import { refuseOwnStack } from '../../operations/checks/stack-kind.js';
import { adoptTls } from '../../operations/tls/apply.js';
import { openDocker } from '../../access/docker.js';
import { recordDeployHere } from '../../operations/adoption/last-deploy.js';
import { rebuildState, type Present } from '../../operations/adoption/rebuilt-state.js';
import { takeRemembered } from '../../operations/adoption/remembered-settings.js';
import { readStanding, type Standing } from '../../operations/adoption/standing.js';
import { dockerOn, type Engine } from '../../access/engine.js';
import type { Engines } from '../../access/engines.js';
import { readClusterVersion } from '../../operations/shared/version.js';
import { initialize, makePlan, withPlanFile } from '../saved-plan.js';
import { synthesizeStandalone } from './built-in-app.js';
import { planReview } from './review.js';

/**
 * Call it within enter(). Changes nothing in Docker. A failed attempt leaves the Terraform state as it was.
 *
 * @returns the review of the next deploy
 * @throws UserError when there is nothing to adopt, or the next deploy would delete data
 */
export async function adopt(declared: ClusterSettings, engines: Engines, report: Report): Promise<Review> {
  const { prefix } = declared;
  const docker = openDocker(engines);
  const standing = await readStanding(prefix, docker);
  if (standing.kind !== 'behind') await refuseKnown(prefix);
  await refuseOwnStack(prefix, 'adopt', docker);
  takeRemembered(prefix, standing, report);
  let review!: Review;
  const check = async (settings: ClusterSettings) => {
    review = await report.step('the next deploy is planned', async () => (await planReview(settings)).review);
    if (review.level === 'dangerous')
      throw new UserError(
        `the cluster was not adopted, because the next deploy would be Dangerous: ${review.dangers.join('; ')}`,
      );
  };
  await replaceState(declared, standing, { docker, report, keepsActual: true, check });
  return review;
}

interface Replacement {
  readonly docker: Docker;
  readonly report: Report;
  /** Whether the cluster's size and ports are remembered where they differ from the settings. */
  readonly keepsActual: boolean;
  /** Called with the new state in place. Throws to put the old one back. */
  readonly check?: (settings: ClusterSettings) => Promise<void>;
}

/**
 * Makes the Terraform state of what runs, and keeps the former one beside it. The caller holds the lock.
 *
 * @throws UserError when no server reports the members; the state is as it was
 */
export async function replaceState(
  { prefix, dockerProvider }: ClusterSettings,
  { last, applied, dropped }: Standing,
  { docker, report, keepsActual, check }: Replacement,
): Promise<void> {
  const isUnformed = last === undefined && isFirstDeployUnfinished(prefix);
  const found = await withLive(
    { prefix, dockerProvider },
    async (live) => inspectCluster(live, isUnformed),
    borrowSecrets,
  );
  const { containers, secrets, members } = found;
  // another checkout has finished it
  if (isFirstDeployUnfinished(prefix)) finishFirstDeploy(prefix);
  if (keepsActual || applied === undefined) await adoptTls(loadSettings(projectDirectory), docker);
  const declared = loadSettings(projectDirectory);
  const actual = differences(found, declared);
  if (keepsActual && Object.keys(actual).length > 0) {
    const { pagePort } = readRemembered(rememberedSettingsPath(projectDirectory, prefix));
    rememberSettings(prefix, rememberedOf(actual, declared, pagePort));
  }
  const settings = loadSettings(projectDirectory);
  // never remembered: another declared version is to be refused, not overridden
  const [postgresVersion = settings.postgresVersion] = containers.map(({ image }) => versionOfImage(image ?? ''));
  // the declared one may not exist yet; the state gets the applied one
  const preferredPrimary = settings.preferredPrimary && withoutReportReplicas(containers)[0]?.node;
  const variables = variablesOf({
    ...actual,
    ...existingParts(found),
    postgresVersion,
    dockerProvider,
    preferredPrimary,
  });
  const state = statePath(projectDirectory, prefix);
  const undo = setAside(state);
  // Ctrl-C ends the process without reaching the catch block
  process.once('exit', undo);
  try {
    await report.step('a Terraform state is made of what runs', async () => {
      const present = await findPresent(prefix, containers, docker);
      // plan in the deploy directory, because the state holds a path relative to it
      const stack = await synthesizeStandalone(settings, { writes: false, variables });
      await initialize(stack);
      const json = await withPlanFile(async (file) => (await makePlan(stack, file)).json());
      writePrivateFile(state, rebuildState(json, { ...present, members, applied, dropped, finished: last?.finished }));
    });
    await check?.(settings);
    // it would be restored after a killed Terraform
    removePrivateFile(`${state}.backup`);
    writeSecrets(secretsPath(prefix), { ...secrets, formed: true, members: [...members] });
    beginFirstDeploy(prefix);
    finishFirstDeploy(prefix);
    changeRecord(prefix, { hosts: found.hosts, unfinished: undefined });
    if (last !== undefined) await recordDeployHere(prefix, last.id);
  } catch (error) {
    undo();
    throw error;
  } finally {
    process.off('exit', undo);
  }
}

/** @returns what puts it back */
function setAside(state: string): () => void {
  const wasThere = existsSync(state);
  if (wasThere) renameSync(state, stalePath(state));
  return () => {
    if (wasThere) renameSync(stalePath(state), state);
    else rmSync(state, { force: true });
  };
}

/** Leaves out what is declared and not deployed, whose hooks the state must not have as done. */
function existingParts({ hosts, poolers = [], exporter }: Found) {
  return { hosts, ...(poolers.length === 0 && { pooler: false }), ...(exporter === undefined && { exporter: false }) };
}

function variablesOf(settings: Partial<Record<Key, unknown>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(settings)
      .filter(([, value]) => value !== undefined)
      .map(([key, value]) => [variableOf(key as Key), typeof value === 'string' ? value : JSON.stringify(value)]),
  );
}

async function refuseKnown(prefix: string): Promise<void> {
  const path = statePath(projectDirectory, prefix);
  const known = await deployedIds(path);
  if (known.size === 0) return;
  throw new UserError(
    `this ${projectNoun} already has a Terraform state of cluster ${prefix} (${path}): ` +
      `${commandName('plan')} tells what a deploy would do with it; nothing was changed`,
  );
}

interface Found extends Pick<ClusterObjects, 'containers' | 'poolers' | 'exporter'> {
  readonly secrets: Secrets;
  /** Node ids. */
  readonly members: readonly number[];
  /** The declared machines that have a server. */
  readonly hosts: Hosts | undefined;
}

async function inspectCluster(live: Live, isUnformed: boolean): Promise<Found> {
  const { docker, prefix, secrets } = live;
  const view: ClusterView = await readExistingCluster(live);
  const members = view.members.map(({ id }) => id);
  if (secrets?.formed !== true || members.length === 0 || isUnformed) {
    const down = view.nodes.filter(({ docker: { status } }) => status === 'exited').map(({ container }) => container);
    const connects = view.nodes
      .filter(({ docker: { status, onNetwork } }) => !onNetwork && (status === 'exited' || status === 'running'))
      .map(({ container }) => connectServerCommand(prefix, container));
    const commandFor = (container: string) => dockerOn(docker.engineOf(container));
    const starts = [...new Set(down.map(commandFor))].map(
      (command) => `${command} start ${down.filter((container) => commandFor(container) === command).join(' ')}`,
    );
    const commands = [...connects, ...starts];
    const start = commands.length === 0 ? '' : `; start its servers first: ${commands.join('; ')}`;
    throw new UserError(`no server of cluster ${prefix} reports its members${start}; nothing was changed`);
  }
  const { containers, poolers, exporter } = await docker.objects(prefix);
  const machines = docker.machines
    ?.filter(
      ({ id, state }) => state !== 'lost' && (members.includes(id) || containers.some(({ node }) => node === id)),
    )
    .map((machine) => ({ ...machine, state: 'active' as const }));
  const mismatch = machines && mismatchWithHosts(machines, containers, members);
  if (mismatch !== undefined)
    throw new UserError(
      `${mismatch}; set hosts to the machines on which the servers of cluster ${prefix} run now; nothing was changed`,
    );
  return { containers, poolers, exporter, secrets, members, hosts: machines && hostsOf(machines) };
}

/** The state is made from the declared machines, so it would lack or misplace a server that they do not describe. */
export function mismatchWithHosts(
  machines: readonly Machine[],
  containers: readonly Container[],
  members: readonly number[],
): string | undefined {
  const declared = (id: number) => machines.find((machine) => machine.id === id && isActive(machine));
  const missing = [...members, ...containers.map(({ node }) => node)].find((id) => declared(id) === undefined);
  if (missing !== undefined)
    return `there is a server ${missing}, but machine ${missing} is missing from hosts, or has state: 'leaving' or 'lost' there`;
  const moved = containers.find(
    ({ node, machine, postgres }) => machine !== node || postgres?.host !== declared(node)?.address,
  );
  return (
    moved && `server ${moved.node} is on machine ${String(moved.machine)}, at ${moved.postgres?.host ?? 'no address'}`
  );
}

/** The settings in which the running cluster differs from the declared ones. */
function differences(
  { containers, poolers = [], exporter, members }: Found,
  declared: ClusterSettings,
): Partial<ClusterSettings> {
  const hasHosts = declared.hosts !== undefined;
  // the machines of hosts all have the same ports
  const ofFirst = (port: number, node: number) => (hasHosts ? port : firstPort(port, node));
  const raft = containers.flatMap(({ node, environment = [] }) => {
    const port = environment.flatMap((text) =>
      text.startsWith('PGRAFT_LISTEN_ADDRESS=') ? (portOf(text) ?? []) : [],
    )[0];
    return port === undefined ? [] : [ofFirst(port, node)];
  });
  const postgres = containers.flatMap(({ node, postgres: endpoint }) =>
    endpoint ? [ofFirst(endpoint.port, node)] : [],
  );
  const health = containers.flatMap(({ node, healthPort }) =>
    healthPort === undefined ? [] : ofFirst(healthPort, node),
  );
  // an interrupted rolling update leaves two releases; the newer one wins
  const releases = containers
    .flatMap(({ release }) => release ?? [])
    .sort((one, other) => one.localeCompare(other, 'en', { numeric: true }));
  const found = {
    nodes: hasHosts ? undefined : Math.max(...members, ...containers.map(({ node }) => node)),
    reportReplicas: actualReportReplicas(containers, members, declared),
    postgresPort: postgres[0] ?? declared.postgresPort,
    raftPort: raft[0] ?? declared.raftPort,
    postgresRelease: releases.at(-1) ?? declared.postgresRelease,
    healthPort:
      hasHosts && health[0] === (declared.healthPort ?? portsInside.health)
        ? undefined
        : (health[0] ?? declared.healthPort),
    pooler: actualPooler(poolers, declared),
    exporter: exporter?.port === undefined ? undefined : { port: exporter.port },
  };
  const other = Object.entries(found).filter(
    ([key, value]) =>
      value !== undefined && JSON.stringify(declared[key as keyof typeof found]) !== JSON.stringify(value),
  );
  return Object.fromEntries(other);
}

/** Undefined if they are the declared ones. A member without a container counts as what it is declared to be. */
function actualReportReplicas(
  containers: readonly Container[],
  members: readonly number[],
  { reportReplicas: declared = [] }: ClusterSettings,
): number[] | undefined {
  const absent = declared.filter((id) => members.includes(id) && !containers.some(({ node }) => node === id));
  const actual = [...reportReplicasAmong(containers).map(({ node }) => node), ...absent].sort();
  return actual.join() === [...new Set(declared)].sort().join() ? undefined : actual;
}

/** Leaves out a session port that is the default, so that equal settings compare as equal. */
function actualPooler(poolers: readonly Pooler[], declared: ClusterSettings): ClusterSettings['pooler'] {
  const writes = poolers.find(({ leads }) => leads === 'primary');
  if (writes?.postgres === undefined) return undefined;
  const {
    postgres: { port },
    session,
    connections,
  } = writes;
  const byDefault = clusterTopology({ ...declared, pooler: { port, connections } }).poolers?.[0]?.sessionPort;
  const chosen = declared.pooler?.sessionPort;
  const actual = session?.port ?? chosen;
  const isImplied = actual === undefined || (chosen === undefined && actual === byDefault);
  return { port, ...(!isImplied && { sessionPort: actual }), connections };
}

async function findPresent(prefix: string, containers: readonly Container[], docker: Engines): Promise<Present> {
  const objects = await findUnmanaged(prefix, docker);
  const format = '{{.Repository}}:{{.Tag}}\t{{.ID}}';
  const imagesOn = async (engine: Engine) =>
    (await engine.rows(['image', 'ls', '--no-trunc', '--format', format]))
      // Terraform identifies an image by its id followed by its tag
      .map(([name = '', id = '']) => ({ kind: 'image' as const, name, id: `${id}${name}`, machine: engine.machine }));
  const images = (await Promise.all(docker.engines.map(imagesOn))).flat();
  if (!objects.some(({ kind }) => kind === 'network')) {
    throw new UserError(
      `the network of cluster ${prefix} is gone, and a cluster cannot be taken into the Terraform state without its Docker network; there is only ${listed(objects)}; nothing was changed`,
    );
  }
  const { held } = await readProtection(prefix, docker);
  const version = await readClusterVersion(prefix, openDocker(docker));
  const identity = await readIdentity(prefix, openDocker(docker));
  return { objects: [...objects, ...images], containers, isProtected: held.length > 0, version, identity };
}
