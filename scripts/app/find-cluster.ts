/** Points a command to a cluster of the user's own app, whose prefix, machines and engine are only in its code. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { hasOwnApp } from '../../base/own-app.mjs';
import { providerVariables } from '../../base/provider-engine.mjs';
import { readRecord, recordPath } from '../../cluster/cluster-record.js';
import { inventoryVariable, type DeclaredCluster } from '../../cluster/inventory.js';
import { projectEnvironment } from '../../cluster/settings/load.js';
import { defaultOf } from '../../cluster/settings/schema.js';
import { statePath } from '../../cluster/state-path.js';
import { UserError } from '../lib/errors.js';
import { clusterDirectory, projectDirectory } from '../lib/paths.js';
import { choose } from './choose.js';
import { listClusters } from './run-app.js';

let isFound = false;

/** The prefix that the environment or .env names. */
export function namedPrefix(): string | undefined {
  return projectEnvironment(projectDirectory)['PGRAFT_PREFIX'] || undefined;
}

function usualPrefix(): string {
  return namedPrefix() ?? String(defaultOf('prefix'));
}

/**
 * Whether a command is about the user's app. A standalone cluster may be in the same project, which its state shows.
 *
 * @param stack the value of --stack
 */
export function isAboutApp(stack?: string): boolean {
  if (!hasOwnApp(projectDirectory)) return false;
  return stack !== undefined || !existsSync(statePath(projectDirectory, usualPrefix()));
}

/**
 * Sets those variables of this process that the user would otherwise have to set, and has not.
 *
 * @throws UserError when the app has several clusters and none is chosen, or fails and nothing else names one
 */
export async function findCluster(): Promise<void> {
  // the app itself may run a command
  if (!isAboutApp() || process.env[inventoryVariable] || isSettled()) return;
  const clusters = await readableClusters();
  const cluster = clusters.find(({ prefix }) => prefix === usualPrefix()) ?? (await chooseCluster(clusters));
  if (cluster === undefined) pointToCopy(clusters);
  else pointTo(cluster);
  isFound = cluster !== undefined;
}

/** Whether findCluster() has run the app, and that declares the cluster. */
export function isFoundInApp(): boolean {
  return isFound;
}

async function chooseCluster([first, ...others]: readonly DeclaredCluster[]): Promise<DeclaredCluster | undefined> {
  if (first === undefined || namedPrefix() !== undefined) return undefined;
  const way = (prefix: string) => `PGRAFT_PREFIX=${prefix}`;
  return choose([first, ...others], { noun: 'cluster', nameOf: ({ prefix }) => prefix, way });
}

/** Whether the app has nothing to add, which saves the seconds that it takes. */
function isSettled(): boolean {
  const prefix = namedPrefix();
  if (prefix === undefined) return false;
  if (projectEnvironment(projectDirectory)['PGRAFT_HOSTS']) return true;
  try {
    // a cluster that began on one machine never gets hosts, whereas recorded hosts may be older than the code
    const { firstDeploy, hosts } = readRecord(recordPath(projectDirectory, prefix));
    return firstDeploy?.finished === true && hosts === undefined;
  } catch {
    return false;
  }
}

/** A broken app must not keep an operator from a cluster that is known by name. */
async function readableClusters(): Promise<DeclaredCluster[]> {
  try {
    return await listClusters();
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    if (namedPrefix() === undefined && !existsSync(clusterDirectory(usualPrefix()))) {
      throw new UserError(
        `${error.message}\nCorrect it, or name the cluster with PGRAFT_PREFIX, and its machines, if it has hosts, with PGRAFT_HOSTS`,
      );
    }
    console.error(
      `warning: the app of cdktf.json fails, so it does not tell where cluster ${usualPrefix()} is; if that has hosts, set PGRAFT_HOSTS`,
    );
    return [];
  }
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
