/**
 * The setting `packages` with its files read. A file that cannot be used is no error here, because the commands and a
 * destroy need the declaration without it. It becomes a problem, for which the deploy's first rule refuses.
 */
import { readFileSync, statSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { projectDirectory } from '../base/directories.mjs';
import { DebFileError, readDebFile, type DebFile } from './deb-file.js';
import { isPackagePath, nameForVersion, nameOfPackage, versionOfFile } from './package-names.js';
import { defaultVersion } from './postgres-version.js';

export interface PackageFile {
  /** Relative to the project's directory, so that it is the same in every checkout. */
  readonly path: string;
  /** Both are undefined if the file cannot be read. */
  readonly fingerprint?: string | undefined;
  readonly architecture?: string | undefined;
  /** Why no image can be built with it, with the fix. */
  readonly problem?: string | undefined;
}

export interface DeclaredPackages {
  /** Names and fingerprints, sorted. Neither the place nor the name of a file has an effect on them. */
  readonly packages: readonly string[];
  readonly files: readonly PackageFile[];
}

/** Stands for the files with a problem, so that the tag is that of no image. */
const unusable = 'unusable-file';

export function declaredPackages(settings: {
  readonly packages?: readonly string[];
  readonly postgresVersion?: number;
}): DeclaredPackages {
  const { packages: entries = [], postgresVersion = defaultVersion } = settings;
  const paths = entries
    .filter(isPackagePath)
    .map((path) => relative(projectDirectory, resolve(projectDirectory, path)));
  if (paths.length === 0) return { packages: entries, files: [] };
  const read = [...new Set(paths)].sort().map(readPackageFile);
  const names = entries.filter((entry) => !isPackagePath(entry));
  // an unreadable file may be the one that another needs beside it
  const files = read.some(({ problem }) => problem !== undefined)
    ? read
    : read.map((file) => {
        const others = read.filter((other) => other !== file).flatMap(({ fingerprint }) => fingerprint ?? []);
        const problem = conflictOf(file.fingerprint ?? '', { others, names }, postgresVersion);
        return problem === undefined ? file : { ...file, problem };
      });
  const ofFiles = files.map(
    ({ fingerprint, problem }) => (problem === undefined ? fingerprint : undefined) ?? unusable,
  );
  return { packages: [...new Set([...names, ...ofFiles])].sort(), files };
}

/** Each has the value, the cause and the fix. */
export function fileProblems(files: readonly PackageFile[] = []): string[] {
  return files.flatMap(({ path, problem }) => (problem === undefined ? [] : [aboutFile(path, problem)]));
}

export function aboutFile(path: string, problem: string): string {
  return `packages has ${JSON.stringify(path)}: ${problem}`;
}

function conflictOf(
  fingerprint: string,
  { others, names }: { readonly others: readonly string[]; readonly names: readonly string[] },
  declared: number,
): string | undefined {
  const name = nameOfPackage(fingerprint);
  if ([...others, ...names].some((other) => nameOfPackage(other) === name))
    return `the file has the package ${name}, and so has another entry; keep one of them`;
  const version = versionOfFile(fingerprint) ?? declared;
  if (version > declared)
    return `${name} is for PostgreSQL ${version}, and postgresVersion is ${declared}; add the file in the deploy that upgrades the cluster`;
  const wanted = nameForVersion(fingerprint, declared);
  // pg_upgrade would carry an extension over whose files the new version lacks, unless it has a library
  const installed = [...others.map(nameOfPackage), ...names.map((one) => nameForVersion(one, declared))];
  if (version === declared || installed.includes(wanted)) return undefined;
  return `${name} is for PostgreSQL ${version}, and postgresVersion is ${declared}; add the file of ${wanted}`;
}

/** By path and time of change. One synthesis asks for each file many times. */
const known = new Map<string, DebFile>();

function readPackageFile(path: string): PackageFile {
  const absolute = resolve(projectDirectory, path);
  try {
    const { ctimeNs, size } = statSync(absolute, { bigint: true });
    const key = `${ctimeNs} ${size} ${absolute}`;
    const file = known.get(key) ?? readDebFile(readFileSync(absolute));
    known.set(key, file);
    return { path, ...file };
  } catch (error) {
    if (error instanceof DebFileError) return { path, problem: error.message };
    const { code } = error as NodeJS.ErrnoException;
    if (code === undefined) throw error;
    const problem =
      code === 'ENOENT'
        ? 'there is no such file; put it there, or correct the path, which starts at the directory of cdktf.json'
        : `the file cannot be read (${code}); make it a file that this user may read`;
    return { path, problem };
  }
}
