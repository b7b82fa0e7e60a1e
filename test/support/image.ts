/** The image of a node, built once and shared by all tests that run containers. */
import { spawn, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { contentHash } from '../../cluster/content-hash.js';
import {
  buildArgumentsOf,
  buildOptionsOf,
  companionContext,
  companionTag,
  forkyImage,
  imageContext,
  imageTag,
  latestImage,
  usesForky,
  type Companion,
  type ImageSettings,
} from '../../cluster/image-tag.js';
import { defaultVersion } from '../../cluster/postgres-version.js';
import { major } from './postgres-version.js';
import { releasedHash } from './released-hash.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const buildDeadline = 10 * 60_000;
const postgresBuildDeadline = 45 * 60_000;
/**
 * Held while an image is built, since an engine without BuildKit makes the same layer twice for two who ask at once. On Linux every
 * machine has flock; elsewhere Docker comes with BuildKit.
 */
const oneAtATime = process.platform === 'linux' ? ['flock', join(root, 'images', 'server')] : [];
/** Without BuildKit, a build that fails would leave the container of its last step. */
const buildCommand = [...oneAtATime, 'docker', 'build', '--force-rm'];

/**
 * The tag that the stack gives this content, built unless it is there: the second test file and the cluster's deployment find it.
 * PGRAFT_TEST_IMAGE names another image to test instead.
 *
 * @returns postgres-pgraft:<version>-<12 hex digits>
 * @throws Error with the end of the build's output
 */
export function ensureImage(): string {
  const chosen = process.env['PGRAFT_TEST_IMAGE'];
  if (chosen !== undefined) return chosen;
  return ensureImageFor({ postgresVersion: major });
}

/** As ensureImage(), for other settings. */
export function ensureImageFor(settings: ImageSettings, sources = root): string {
  return buildImage(imageTag(sources, settings), () => [...buildOptions(settings), imageContext(sources)]);
}

/** As ensureImage(), for the pooler or the exporter. */
export function ensureCompanionImage(companion: Companion, sources = root): string {
  const context = companionContext(companion, sources);
  const tag = buildImage(companionTag(companion, sources), () => [context]);
  return sources === root ? tag : alsoAsReleased(tag, context);
}

/** Those of `docker build` for the servers' Dockerfile. Builds the base image with PostgreSQL 18 if they name it. */
export function buildOptions(settings: ImageSettings = { postgresVersion: major }): string[] {
  if (usesForky(settings.postgresVersion ?? defaultVersion) && !isBuilt(forkyImage))
    build(forkyImage, ['--tag', forkyImage, join(import.meta.dirname, 'postgres-18')], postgresBuildDeadline);
  return buildOptionsOf(buildArgumentsOf(settings));
}

/** Begins the build that ensureImage() waits for. If it fails, that one builds again and reports why. */
export function beginImage(): void {
  const tag = imageTag(root, { postgresVersion: major });
  if (process.env['PGRAFT_TEST_IMAGE'] !== undefined || isBuilt(tag)) return;
  const [program, ...args] = [...buildCommand, '--tag', tag, ...buildOptions(), imageContext(root)];
  spawn(program, args, { stdio: 'ignore' })
    .on('error', () => undefined)
    .unref();
}

/** The server's image from the sources of any version. The released ones have it in `image`. */
export function buildImageOf(sources: string): string {
  const context = existsSync(imageContext(sources)) ? imageContext(sources) : join(sources, 'image');
  const tag = buildImage(`${latestImage(defaultVersion)}-${contentHash(context)}`, () => [context]);
  return alsoAsReleased(tag, context);
}

/** Adds the tag under which a released program looks for the image of `context`. @returns `tag` */
function alsoAsReleased(tag: string, context: string): string {
  const { status, stderr } = run(['docker', 'tag', tag, tag.replace(/[0-9a-f]{12}$/, releasedHash(context))]);
  if (status !== 0) throw new Error(`tagging ${tag} failed: ${stderr}`);
  return tag;
}

/** @param args of `docker build`, asked for unless the image is there */
export function buildImage(tag: string, args: () => readonly string[]): string {
  if (!isBuilt(tag)) build(tag, ['--tag', tag, ...args()]);
  return tag;
}

/** @returns the id of that stage of the image, which is made when it is not there yet */
export function buildStage(stage: string): string {
  return build(stage, ['--quiet', '--target', stage, ...buildOptions(), imageContext(root)]).trim();
}

function isBuilt(tag: string): boolean {
  return run(['docker', 'image', 'inspect', tag]).status === 0;
}

function build(what: string, args: readonly string[], deadline?: number): string {
  const { status, error, stdout, stderr } = run([...buildCommand, ...args], deadline);
  if (status !== 0) {
    throw new Error(`building ${what} failed (${error?.message ?? status}):\n${(stdout + stderr).slice(-3_000)}`);
  }
  return stdout;
}

function run([program = '', ...args]: readonly string[], deadline = buildDeadline) {
  return spawnSync(program, args, { encoding: 'utf8', timeout: deadline, maxBuffer: 64 * 1024 * 1024 });
}
