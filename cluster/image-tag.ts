/** The tags and build contexts of the images. `root` is always this program's directory. */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { contentHash } from './content-hash.js';
import { declaredPackages } from './declared-packages.js';
import { defaultVersion, oldestVersion } from './postgres-version.js';
import type { ClusterSettings } from './settings/schema.js';

/** The settings that choose the image. */
export const imageSettings = ['postgresVersion', 'packages', 'postgresRelease', 'patchDate'] as const;

export type ImageSettings = Partial<Pick<ClusterSettings, (typeof imageSettings)[number]>>;

/** The image of that version that was built last, whatever its content. */
export function latestImage(version: number): string {
  return `postgres-pgraft:${version}`;
}

/** The newest version of PostgreSQL in an image of imageTag(), or of a release. Its data may be older. */
export function versionOfImage(image: string): number {
  return Number(/^postgres-pgraft:(\d+)-/.exec(image)?.[1] ?? oldestVersion);
}

/** The base image that offers PostgreSQL 18 to tests without the PostgreSQL project's repository. They build it. */
export const forkyImage = 'postgres-pgraft-forky:18';

/** Never a fallback: that build may lack security fixes. */
export function usesForky(version: number): boolean {
  return version !== oldestVersion && process.env['PGRAFT_TEST_PACKAGES'] === 'forky';
}

/** The build context of the node image. */
export function imageContext(root: string): string {
  return join(root, 'images', 'server');
}

/** The arguments of images/server/Dockerfile that differ from its defaults. */
export function buildArgumentsOf(settings: ImageSettings): Record<string, string> {
  const { postgresVersion = defaultVersion, postgresRelease } = settings;
  const { packages } = declaredPackages(settings);
  return {
    ...(packages.length > 0 && { PACKAGES: packages.join(' ') }),
    ...(postgresRelease !== undefined && { POSTGRES_RELEASE: postgresRelease }),
    ...(postgresVersion !== oldestVersion && { PG_MAJOR: String(postgresVersion) }),
    ...(usesForky(postgresVersion) && { BASE: forkyImage }),
    ...patchArgumentsOf(settings),
  };
}

type PatchSettings = Pick<ImageSettings, 'patchDate'>;

/** The arguments that all three Dockerfiles take. */
export function patchArgumentsOf({ patchDate }: PatchSettings): Record<string, string> {
  return patchDate === undefined ? {} : { PATCH_DATE: patchDate };
}

/** The inverse, for hooks. The servers' stored declaration has no field for the date. */
export function patchSettingsOf(server: { readonly buildArguments: Readonly<Record<string, string>> }): PatchSettings {
  return { patchDate: server.buildArguments['PATCH_DATE'] };
}

/** Those arguments as options of `docker build`. */
export function buildOptionsOf(buildArguments: Readonly<Record<string, string>>): string[] {
  return Object.entries(buildArguments).flatMap(([name, value]) => ['--build-arg', `${name}=${value}`]);
}

/**
 * The tag for the current build context: `postgres-pgraft:<version>-<12 hex digits>`. Extra Debian packages, a
 * PostgreSQL release or a patch date add `-<8 hex digits>`.
 */
export function imageTag(root: string, settings: ImageSettings = {}): string {
  const { postgresVersion = defaultVersion, postgresRelease } = settings;
  const tag = `${latestImage(postgresVersion)}-${contentHash(imageContext(root))}`;
  const asked = [
    ...declaredPackages(settings).packages,
    ...(postgresRelease === undefined ? [] : [`postgresql-${postgresVersion}=${postgresRelease}`]),
    ...(usesForky(postgresVersion) ? [forkyImage] : []),
  ];
  return withSuffix(tag, asked, settings);
}

function withSuffix(tag: string, others: readonly string[], { patchDate }: PatchSettings): string {
  const asked = [...others, ...(patchDate === undefined ? [] : [`PATCH_DATE=${patchDate}`])];
  if (asked.length === 0) return tag;
  return `${tag}-${createHash('sha256').update(asked.join(' ')).digest('hex').slice(0, 8)}`;
}

/** A service that runs beside the servers, with an image of its own. */
export type Companion = 'pooler' | 'exporter';

/** The build context of a companion's image. */
export function companionContext(companion: Companion, root: string): string {
  return join(root, 'images', companion);
}

/** The tag for a companion's current build context. A patch date adds `-<8 hex digits>`. */
export function companionTag(companion: Companion, root: string, settings: PatchSettings = {}): string {
  return withSuffix(`postgres-pgraft-${companion}:${contentHash(companionContext(companion, root))}`, [], settings);
}

/** The tag without the suffix for packages, release and patch date. */
export function contentOf(tag: string): string {
  return tag.replace(/(-[0-9a-f]{12})-[0-9a-f]{8}$/, '$1');
}
