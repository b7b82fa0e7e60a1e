/** Finds the packages in a cluster's images that have newer versions, and words the edit that installs them. */
import { commandName } from '../../../base/commands.mjs';
import { isFingerprint, nameOfPackage } from '../../../cluster/package-names.js';
import { nextPatchDate } from '../../../cluster/patch-date.js';
import {
  isOwnApp,
  projectEnvironment,
  readRemembered,
  rememberedSettingsPath,
} from '../../../cluster/settings/load.js';
import { variableOf, type ClusterSettings } from '../../../cluster/settings/schema.js';
import type { Engines } from '../../access/engines.js';
import { imageKinds, imagesOn, imageUsers, type RunningImage } from '../../access/running-images.js';
import { stackDeploy } from '../../lib/own-stack.js';
import { projectDirectory } from '../../lib/paths.js';
import { terminalLine } from '../../lib/terminal-text.js';

interface NewerPackage {
  readonly name: string;
  readonly installed: string;
  readonly newest: string;
}

interface Lookup extends Pick<RunningImage, 'kind' | 'image'> {
  readonly newer: readonly NewerPackage[];
  /** Those that came from a .deb file, which a new patchDate installs again as it is. @default - none */
  readonly newerThanFiles?: readonly NewerPackage[];
  /** Why apt could not tell. @default - it could */
  readonly problem?: string;
}

const deadline = 120_000;
/**
 * Without --error-on, an index that cannot be read is only a warning, and nothing looks newer. The poolers' PgBouncer is
 * among the packages: its Dockerfile keeps Debian's package, and compiles a source that is at least as new.
 */
const lookUp = 'apt-get update --quiet=2 --error-on=any >&2 && apt-get --simulate dist-upgrade';

/** Asks apt in a temporary container of each image that the cluster runs. Empty if the cluster has no container. */
export async function findNewerPackages(prefix: string, { engines }: Engines): Promise<Lookup[]> {
  const all = (await Promise.all(engines.map(async (engine) => imagesOn(engine, prefix)))).flat();
  // on the first machine that has it: the first machine is the one that needs the internet
  const distinct = all.filter((one) => one === all.find(({ image }) => image === one.image));
  const look = async ({ kind, image, packages, engine }: RunningImage): Promise<Lookup> => {
    // as root, since apt writes its lists
    const apt = { image, user: 'root', network: 'default', entrypoint: 'sh', command: ['-c', lookUp] };
    const { ok, stdout, problem } = await engine.runContainer(apt, { deadline });
    if (!ok) return { kind, image, newer: [], problem };
    const files = packages.filter(isFingerprint).map(nameOfPackage);
    const upgrades = upgradesIn(stdout);
    const newer = upgrades.filter(({ name }) => !files.includes(name));
    return { kind, image, newer, newerThanFiles: upgrades.filter((one) => !newer.includes(one)) };
  };
  const lookups: Lookup[] = [];
  // one after the other, because apt competes with a server for the machine
  for (const one of imageKinds.flatMap((kind) => distinct.filter((running) => running.kind === kind)))
    lookups.push(await look(one));
  return lookups;
}

/** apt prints `Inst <name> [<installed>] (<newest> <origin>)`, and leaves out the brackets for a new dependency. */
function upgradesIn(simulation: string): NewerPackage[] {
  return [...simulation.matchAll(/^Inst (\S+) \[(\S+)\] \((\S+) /gm)]
    .map(([, name = '', installed = '', newest = '']) => ({ name, installed, newest }))
    .sort((one, other) => one.name.localeCompare(other.name, 'en'));
}

/** Pure. */
export function lookupLines({ kind, image, newer, newerThanFiles = [], problem }: Lookup): string[] {
  const subject = `the image of the ${imageUsers[kind]} (${image})`;
  if (problem !== undefined) {
    const fix = "see that containers reach Debian's packages, and run this again";
    return [`warning: ${subject} was not checked for newer packages: ${terminalLine(problem)}; ${fix}`];
  }
  const ofFiles = newerThanFiles.map(
    ({ name, installed, newest }) =>
      `${name} ${installed} comes from a .deb file, and apt offers ${newest}. To update it, replace the file in packages.`,
  );
  if (newer.length === 0)
    return [...ofFiles, `No ${ofFiles.length > 0 ? 'other ' : ''}package in ${subject} has a newer version.`];
  const width = Math.max(...newer.map(({ name }) => name.length));
  return [
    `These packages in ${subject} have newer versions:`,
    ...newer.map(({ name, installed, newest }) => `  ${name.padEnd(width)}  ${installed} → ${newest}`),
    ...ofFiles,
  ];
}

/** The edit is not saved for the user, unlike a release: it replaces the poolers too, and so belongs in a review. */
export function patchAdvice({ prefix, patchDate }: ClusterSettings, isInApp: boolean, now = new Date()): string {
  const date = nextPatchDate(patchDate, now);
  const deploy = isInApp ? `run ${stackDeploy}` : `see ${commandName('plan')}, and run ${commandName('start')}`;
  const edit = isInApp ? `set the prop patchDate to '${date}'` : standaloneEdit(prefix, date);
  return `To install them, ${edit}, then ${deploy}. That replaces the servers one by one, and also the poolers and the exporter.`;
}

/** Names the source that wins, because an edit of another one would have no effect. */
function standaloneEdit(prefix: string, date: string): string {
  const [variable, path] = [variableOf('patchDate'), rememberedSettingsPath(projectDirectory, prefix)];
  const entry = `set "patchDate": "${date}" in`;
  if (process.env[variable]) return `set ${variable} to ${date}`;
  // a copy of an app's cluster has no other settings
  if ('patchDate' in readRemembered(path) || isOwnApp(projectDirectory)) return `${entry} ${path}`;
  return projectEnvironment(projectDirectory)[variable]
    ? `set ${variable} to ${date} in .env`
    : `${entry} the context of cdktf.json`;
}
