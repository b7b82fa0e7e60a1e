/** Finds the packages and preloaded libraries that a deploy would remove although the data uses them. */
import { basename } from 'node:path';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { versionOfImage } from '../../../cluster/image-tag.js';
import { nameOfPackage, packagesOf } from '../../../cluster/package-names.js';
import { packageFor } from '../../../cluster/postgres-version.js';
import { librariesIn } from '../../../cluster/settings/postgres.js';
import type { Answer } from '../../access/ask-server.js';
import {
  blockingErrors,
  dependencyLines,
  isLocale,
  markScript,
  needsOf,
  parseDependencies,
  readDependencies,
  type Dependency,
} from '../../status/dependencies.js';
import type { Container, Docker } from '../../access/docker.js';
import { merged, someOf, type Findings } from '../../preflight/findings.js';
import type { Engine } from '../../access/engine.js';
import { runIn } from '../../access/image/client.js';
import { snippets } from '../../access/image/snippets.js';

type Server = HookCluster['server'];

interface Tools {
  readonly docker: Docker;
}

interface Situation {
  readonly containers: readonly Container[];
  /** Those whose PostgreSQL answers, the primary first. */
  readonly answering: readonly Container[];
  /** Whether the declared image exists. */
  readonly isBuilt: boolean;
}

/** Milliseconds. Reading takes a connection to each database. */
const deadlines = { read: 600_000, image: 120_000 };

/** Their extensions load them when they are used, so preloading them is optional. */
const loadedOnDemand = /^(pg_prewarm|plpgsql|plperl|plpython3|pltcl|vector|postgis.*)$/;

/** As `timescaledb-2.31.0`. images/server/earlier-libraries.sh keeps such libraries. */
const hasRelease = /-\d+(\.\d+)+$/;

const subject = 'Whether the data needs a package or a library that the deploy removes';

/**
 * Refuses only what works now, so that a cluster that has lost a package already can still be changed.
 *
 * @throws UserError only when Docker itself does not answer
 */
export async function findLostDependencies(
  server: Server,
  { containers, answering, isBuilt }: Situation,
  tools: Tools,
): Promise<Findings> {
  const changes = (one: Container) => one.image !== server.image || removedLibraries(one, server).length > 0;
  const removes = (one: Container) => [...removedPackages(one, server), ...removedLibraries(one, server)].length > 0;
  if (!containers.some(changes)) return merged();
  const source = answering.find(changes);
  if (source === undefined)
    return merged(containers.some(removes) ? { unchecked: [`${subject}: no server answers.`] } : {});
  // a new release of the image is not held up by a damaged database
  const failure = (problem: string): Partial<Findings> =>
    removes(source)
      ? { unanswered: [`${source.container} could not be checked for packages and libraries in use: ${problem}`] }
      : { unchecked: [`Whether the new image has all that the data needs: ${problem}.`] };
  if (!isBuilt && !removes(source)) return merged();
  const read = await readDependencies(tools.docker, source.container, { deadline: deadlines.read });
  if (!read.ok) return merged(failure(read.problem));
  const used = read.value.found.filter(({ present }) => present);
  const lost = await findLost(used, source, { server, isBuilt }, tools);
  const unbuilt = !isBuilt && removedPackages(source, server).length > 0;
  return merged(
    lost.ok ? { refusals: packageRefusals(lost.value, removedPackages(source, server)) } : failure(lost.problem),
    { refusals: removedLibraries(source, server).flatMap((library) => libraryRefusals(library, used)) },
    ...blockingErrors(read.value).map((error) => failure(`database ${error}`)),
    unbuilt
      ? { unchecked: ['Whether the data needs a package that came with a removed one: the image is not built yet.'] }
      : {},
  );
}

function removedPackages({ packages = [] }: Container, server: Server): string[] {
  const version = versionOfImage(server.image);
  const named = (name: string) => packageFor(nameOfPackage(name), version);
  const kept = [`postgresql-${version}`, ...packagesOf(server)].map(named);
  return packages.map(nameOfPackage).filter((name) => !kept.includes(named(name)));
}

function removedLibraries({ environment = [] }: Container, server: Server): string[] {
  const kept = librariesIn(server.environment);
  return librariesIn(environment).filter((library) => !kept.includes(library));
}

async function findLost(
  used: readonly Dependency[],
  source: Container,
  { server, isBuilt }: { readonly server: Server; readonly isBuilt: boolean },
  { docker }: Tools,
): Promise<Answer<Dependency[]>> {
  if (source.image === server.image) return { ok: true, value: [] };
  if (isBuilt) return absentFrom(server.image, used, docker.engineOf(source.container));
  return ownedBy(removedPackages(source, server), used, source.container, docker);
}

async function absentFrom(image: string, used: readonly Dependency[], engine: Engine): Promise<Answer<Dependency[]>> {
  const marker = { image, entrypoint: 'bash', command: ['-c', markScript] };
  const options = { input: dependencyLines(used), deadline: deadlines.image };
  const { ok, stdout, problem } = await engine.runContainer(marker, options);
  const { found } = parseDependencies(stdout);
  if (!ok || found.length !== used.length)
    return { ok: false, down: false, problem: ok ? 'the answer of the new image was incomplete' : problem };
  return { ok, value: found.filter(({ present }) => !present) };
}

async function ownedBy(
  packages: readonly string[],
  used: readonly Dependency[],
  container: string,
  docker: Docker,
): Promise<Answer<Dependency[]>> {
  if (packages.length === 0) return { ok: true, value: [] };
  const options = { deadline: deadlines.image };
  const { ok, stdout, problem } = await runIn(docker, container, snippets.filesOf(packages), options);
  if (!ok) return { ok, down: false, problem };
  const files = new Set(stdout.split('\n'));
  const isOwned = (one: Dependency) =>
    isLocale(one) ? packages.includes('locales-all') : files.has(one.target) || files.has(`${one.target}.so`);
  return { ok, value: used.filter(isOwned) };
}

function packageRefusals(lost: readonly Dependency[], removed: readonly string[]): string[] {
  if (lost.length === 0) return [];
  if (removed.length === 0 && lost.every(({ target }) => hasRelease.test(target)))
    return [
      `the new image lacks what the data uses: ${someOf(needsOf(lost))}; its package has a newer release, and the build did not get ` +
        'the earlier library. Build again with access to apt-archive.postgresql.org, or move to a new cluster by a dump or a ' +
        'subscription, and hypertables by COPY (docs/guide/postgres-versions.md)',
    ];
  const fix = removed.length === 0 ? 'add the package that has it to' : `keep ${removed.join(', ')} in`;
  return [
    `the new image lacks what the data uses: ${someOf(needsOf(lost))}; ${fix} packages (PGRAFT_PACKAGES), or drop what uses it first`,
  ];
}

function libraryRefusals(library: string, used: readonly Dependency[]): string[] {
  if (loadedOnDemand.test(library)) return [];
  const users = used
    .filter((one) => one.extension === library || (!isLocale(one) && basename(one.target, '.so') === library))
    // whoever else names a library also loads it
    .filter(({ extension }) => extension !== '')
    .map(({ user }) => user);
  if (users.length === 0) return [];
  return [
    `the library ${library} would no longer be preloaded, and is used by ${someOf([...new Set(users)])}; keep it in ` +
      'preloadLibraries (PGRAFT_PRELOAD_LIBRARIES), or run DROP EXTENSION there first',
  ];
}
