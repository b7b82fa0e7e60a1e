/** Finds a newer minor release of PostgreSQL and requests it for the next deploy. */
import { imageTag } from '../../../cluster/image-tag.js';
import { oldestVersion } from '../../../cluster/postgres-version.js';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { baseImage } from '../../../base/docker.mjs';
import { rememberSettings } from '../../state/deploy-record.js';
import { UserError } from '../../lib/errors.js';
import { programDirectory } from '../../lib/paths.js';
import { required } from '../../lib/shell.js';
import { hasImage, type Engines } from '../../access/engines.js';

export interface Releases {
  /** The release in the current image; undefined when the image is not built yet. */
  readonly installed: string | undefined;
  /** What a build would install now; never older than `installed`. */
  readonly newest: string;
}

const limits = { lookup: 120_000 };
const variable = 'PGRAFT_POSTGRES_RELEASE';
/** Without --error-on, a failed index download is only a warning, and the installed release looks like the newest. */
const lookUp = (version: number) =>
  `apt-get update --quiet=2 --error-on=any >&2 && apt-cache policy postgresql-${version}`;

/** @throws UserError when Debian's package index cannot be read */
export async function findReleases(settings: ClusterSettings, docker: Engines): Promise<Releases> {
  const { postgresVersion: version } = settings;
  const image = await imageForLookup(settings, docker);
  // as root, since apt writes its lists
  const apt = { image, user: 'root', network: 'default', entrypoint: 'sh', command: ['-c', lookUp(version)] };
  const outcome = await docker.engines[0].runContainer(apt, { deadline: limits.lookup });
  const fix = "see that containers reach Debian's packages, as a build of the image has to; nothing was changed";
  const policy = required(outcome, 'looking for the newest release', fix);
  const { installed, newest } = readPolicy(policy);
  if (newest === undefined) throw new UserError(`Debian's packages have no PostgreSQL ${version}; ${fix}`);
  return { installed, newest };
}

/** Parses the output of `apt-cache policy` for one package. Pure. */
export function readPolicy(text: string): { installed: string | undefined; newest: string | undefined } {
  const version = (name: string) => new RegExp(`^ *${name}: (\\d\\S*)$`, 'm').exec(text)?.[1];
  return { installed: version('Installed'), newest: version('Candidate') };
}

/** The image of these settings, or its base image if it is not built yet. */
async function imageForLookup(settings: ClusterSettings, docker: Engines): Promise<string> {
  const built = imageTag(programDirectory, settings);
  // the base image knows only Debian's own version
  const images = settings.postgresVersion === oldestVersion ? [built, baseImage] : [built];
  for (const image of images) {
    if (await hasImage(image, docker)) return image;
  }
  const lack = images.length === 1 ? `no ${built}` : `neither ${built} nor ${baseImage}`;
  throw new UserError(
    `this command needs an image in which to look up the newest release of PostgreSQL, and Docker has ${lack}; nothing was changed; deploy the cluster, so that Docker gets the servers' image, then run this again`,
  );
}

/** Makes the next deploy build an image with `release`. @throws UserError when a variable overrides the release */
export function requestRelease(release: string, prefix: string): void {
  const given = process.env[variable];
  if (given !== undefined && given !== '') {
    throw new UserError(
      `${variable} is ${given}, which wins over the release that this command would choose: set it to ${release}, or unset it and run this again; nothing was changed`,
    );
  }
  rememberSettings(prefix, { postgresRelease: release });
}
