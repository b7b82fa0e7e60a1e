/** Points a command to a cluster of the user's own app, whose prefix, machines and engine are only in its code. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { hasOwnApp } from '../../base/own-app.mjs';
import { defaultHost, providerVariables } from '../../base/provider-engine.mjs';
import { inventoryVariable, type DeclaredCluster } from '../../cluster/inventory.js';
import { SettingsError } from '../../cluster/settings/checks.js';
import { projectEnvironment } from '../../cluster/settings/load.js';
import { defaultOf, variableOf, type ClusterSettings, type Key } from '../../cluster/settings/schema.js';
import { openDocker } from '../access/docker.js';
import { cut } from '../lib/command-line.js';
import { orUndefined, UserError } from '../lib/errors.js';
import { seemsInOwnStack, seemsStandalone, stackDeploy } from '../lib/own-stack.js';
import { projectDirectory } from '../lib/paths.js';
import { readLocalRecord } from '../state/deploy-record.js';
import { choose } from './choose.js';
import { listClusters } from './run-app.js';

/** The app runs once at most. */
let declared: Promise<DeclaredCluster[]> | undefined;
let place: Readonly<Record<string, string>> = {};

/** The prefix that the environment or .env names. */
export function namedPrefix(): string | undefined {
  return projectEnvironment(projectDirectory)['PGRAFT_PREFIX'] || undefined;
}

function usualPrefix(): string {
  return namedPrefix() ?? String(defaultOf('prefix'));
}

/**
 * Whether a command is about the user's app. A standalone cluster in the same project is meant only if it is named.
 *
 * @param stack the value of --stack
 */
export function isAboutApp(stack?: string): boolean {
  if (!hasOwnApp(projectDirectory)) return false;
  const named = namedPrefix();
  return stack !== undefined || named === undefined || !seemsStandalone(named);
}

/** For a command that only a standalone cluster has. @throws UserError in an app's directory, unless one is named */
export function expectStandalone(command: string): void {
  if (!hasOwnApp(projectDirectory) || namedPrefix() !== undefined) return;
  throw new UserError(
    `nothing was changed: ${command} is for standalone clusters, and this app's cluster belongs to a stack of your own. ` +
      `${stackDeploy} creates and changes it. To remove it, delete its PgraftCluster from the code and deploy with --allow-dangerous. ` +
      'If you mean a standalone cluster, name it with PGRAFT_PREFIX',
  );
}

/** For a folder inside the directory `app`. @throws UserError unless a cluster is named, or this folder has deployed one */
export function expectOwnCluster(app: string): void {
  if (namedPrefix() !== undefined || seemsStandalone(usualPrefix())) return;
  throw new UserError(
    `nothing was changed: this is a folder inside the CDKTF app in ${app}; run the command in that directory. ` +
      'If you mean a standalone cluster, name it with PGRAFT_PREFIX',
  );
}

/**
 * Sets those variables of this process that the user would otherwise have to set, and has not.
 *
 * @param stack the value of --stack
 * @throws UserError when no cluster is named, and the app fails, has none, or has several of which none is chosen
 */
export async function findCluster(stack?: string): Promise<void> {
  if (stack === undefined && (!mayRunApp() || (await isSettled()))) return;
  const clusters = await (declared = stack === undefined ? readableClusters() : clustersOfStack(stack));
  const cluster = clusters.find(({ prefix }) => prefix === usualPrefix()) ?? (await chooseCluster(clusters));
  const before = projectEnvironment(projectDirectory);
  if (cluster === undefined) pointToCopy(clusters);
  else pointTo(cluster);
  place = Object.fromEntries(
    ['PGRAFT_HOME', 'DOCKER_HOST', 'DOCKER_CONTEXT'].flatMap((name) => {
      const value = process.env[name];
      return value && value !== before[name] && value !== defaultHost ? [[name, value]] : [];
    }),
  );
}

/** The variables for a home and an engine that only the app names. A copy of its cluster is not found without them. */
export function placeFromApp(): Readonly<Record<string, string>> {
  return place;
}

/** What the app declares of this command's cluster. It runs the app if findCluster() has not needed to. */
export async function clusterInApp(): Promise<DeclaredCluster | undefined> {
  if (declared === undefined && mayRunApp()) declared = readableClusters();
  return (await declared)?.find(({ prefix }) => prefix === usualPrefix());
}

/**
 * `settings` with the app's values for `keys`, unless variables give them. These are not put into the environment,
 * where a cluster of `restore --as` would have them for its first deploy only.
 */
export async function withAppSettings(settings: ClusterSettings, keys: readonly Key[]): Promise<ClusterSettings> {
  const given = projectEnvironment(projectDirectory);
  const wanted = keys.filter((key) => !given[variableOf(key)]);
  const ofApp = (await clusterInApp())?.settings;
  return { ...settings, ...(ofApp && Object.fromEntries(wanted.map((key) => [key, ofApp[key]]))) };
}

function mayRunApp(): boolean {
  // the app itself may run a command
  return isAboutApp() && !process.env[inventoryVariable];
}

async function chooseCluster([first, ...others]: readonly DeclaredCluster[]): Promise<DeclaredCluster | undefined> {
  if (namedPrefix() !== undefined) return undefined;
  if (first === undefined)
    throw new UserError(
      'the app of cdktf.json has no PgraftCluster; declare one, or name another cluster with PGRAFT_PREFIX',
    );
  const way = (prefix: string) => `PGRAFT_PREFIX=${prefix}`;
  return choose([first, ...others], { noun: 'cluster', nameOf: ({ prefix }) => prefix, way });
}

/** Whether the cluster is found without the app, which saves the seconds that it takes. */
async function isSettled(): Promise<boolean> {
  const prefix = namedPrefix();
  if (prefix === undefined) return false;
  if (projectEnvironment(projectDirectory)['PGRAFT_HOSTS']) return true;
  // its provider may name another engine
  return beganOnOneMachine(prefix) && isInReach(prefix);
}

/** Such a cluster never gets hosts, whereas recorded hosts may be older than the code. */
function beganOnOneMachine(prefix: string): boolean {
  const { firstDeploy, hosts } = orUndefined(() => readLocalRecord(prefix)) ?? {};
  return firstDeploy?.finished === true && hosts === undefined;
}

/** Whether the engine that the variables name has servers of the cluster. */
async function isInReach(prefix: string): Promise<boolean> {
  try {
    return (await openDocker().objects(prefix)).containers.length > 0;
  } catch (error) {
    if (error instanceof UserError || error instanceof SettingsError) return false;
    throw error;
  }
}

async function clustersOfStack(stack: string): Promise<DeclaredCluster[]> {
  const [all, named] = [await listClusters(), namedPrefix()];
  const own = all.filter((one) => one.stack === stack && one.prefix === (named ?? one.prefix));
  if (own.length > 0) return own;
  const known = all.map((one) => `${one.prefix} in stack ${one.stack}`).join(', ') || 'none';
  const wanted = named === undefined ? 'no cluster' : `no cluster ${named}`;
  throw new UserError(`the app has ${wanted} in a stack ${JSON.stringify(cut(stack))}; its clusters are: ${known}`);
}

/** A broken app must not keep an operator from a cluster that is known by name. */
async function readableClusters(): Promise<DeclaredCluster[]> {
  try {
    return await listClusters();
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    const prefix = usualPrefix();
    if (namedPrefix() === undefined && !isDeployedByApp(prefix)) {
      throw new UserError(
        `${error.message}\nCorrect it, or name the cluster with PGRAFT_PREFIX, and its machines, if it has hosts, with PGRAFT_HOSTS`,
      );
    }
    console.error(
      `warning: the app of cdktf.json fails, so it does not tell the machines and settings of cluster ${prefix}; if that has hosts, set PGRAFT_HOSTS`,
    );
    setUnlessGiven({ PGRAFT_PREFIX: prefix });
    return [];
  }
}

/** Any other cluster of the default prefix may be a standalone one, or that of another app. */
function isDeployedByApp(prefix: string): boolean {
  const record = orUndefined(() => readLocalRecord(prefix));
  return record?.firstDeploy !== undefined && seemsInOwnStack(prefix);
}

function pointTo({ prefix, hosts, home, engine }: DeclaredCluster): void {
  setUnlessGiven({ PGRAFT_PREFIX: prefix, PGRAFT_HOSTS: hosts && JSON.stringify(hosts), PGRAFT_HOME: home });
  if (!process.env['DOCKER_HOST'] && !process.env['DOCKER_CONTEXT'])
    Object.assign(process.env, providerVariables(engine));
}

/** `restore --as` puts its cluster into the home of the one that it copies. */
function pointToCopy(clusters: readonly DeclaredCluster[]): void {
  const hasCopy = (home: string) => existsSync(resolve(projectDirectory, home, usualPrefix()));
  setUnlessGiven({ PGRAFT_HOME: clusters.find(({ home }) => home !== undefined && hasCopy(home))?.home });
}

function setUnlessGiven(variables: Readonly<Record<string, string | undefined>>): void {
  const given = projectEnvironment(projectDirectory);
  for (const [name, value] of Object.entries(variables))
    if (value !== undefined && !given[name]) process.env[name] = value;
}
