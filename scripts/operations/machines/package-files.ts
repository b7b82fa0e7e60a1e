/** Brings the .deb files of `packages` to the build of the servers' image. */
import { createHash } from 'node:crypto';
import { chmodSync, cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { aboutFile, fileProblems } from '../../../cluster/declared-packages.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { isFingerprint, nameOfPackage, packagesOf, packageText } from '../../../cluster/package-names.js';
import type { Engine } from '../../access/engine.js';
import { messageOf, UserError } from '../../lib/errors.js';
import { projectDirectory } from '../../lib/paths.js';
import { architectureOf } from './copy-image.js';

type Server = Pick<HookCluster['server'], 'buildArguments' | 'packageFiles'>;

/** Where Debian's name differs from Docker's. */
const debianNames: Readonly<Record<string, string>> = { '386': 'i386', arm: 'armhf', ppc64le: 'ppc64el' };

/** A refusal for each file that one of `engines` cannot install. */
export async function findForeignFiles({ packageFiles = [] }: Server, engines: readonly Engine[]): Promise<string[]> {
  const machines = await Promise.all(
    engines.map(async (engine) => {
      const architecture = await architectureOf(engine);
      return { name: engine.name, architecture: debianNames[architecture] ?? architecture };
    }),
  );
  return packageFiles.flatMap(({ path, architecture = 'all' }) => {
    const other = machines.find((one) => ![one.architecture, 'all'].includes(architecture));
    if (other === undefined) return [];
    const cause = `the file is for ${architecture}, and ${other.name} runs on ${other.architecture}`;
    return [aboutFile(path, `${cause}; use the file for ${other.architecture}`)];
  });
}

/**
 * Calls `build` with a context that has each file as `<name>.deb`. That is a copy of `context`, since nothing is written
 * to the program's directory.
 *
 * @throws UserError when a file is lacking, or is not the one that the image's tag stands for
 */
export async function withPackageFiles<T>(
  server: Server,
  { context, engine }: { readonly context: string; readonly engine: Engine },
  build: (context: string) => Promise<T>,
): Promise<T> {
  const fingerprints = packagesOf(server).filter(isFingerprint);
  if (fingerprints.length === 0 && server.packageFiles === undefined) return build(context);
  const refusals = [...fileProblems(server.packageFiles), ...(await findForeignFiles(server, [engine]))];
  if (refusals.length > 0) throw new UserError(refusals.join('\n       '));
  const files = fingerprints.map((one) => ({ name: nameOfPackage(one), content: contentOf(one, server) }));
  const copy = mkdtempSync(join(tmpdir(), 'pgraft-image-'));
  let isInAdvice = false;
  try {
    cpSync(context, copy, { recursive: true, verbatimSymlinks: true });
    for (const { name, content } of files) {
      const target = join(copy, `${name}.deb`);
      writeFileSync(target, content);
      // whatever the umask, apt's own user has to read it
      chmodSync(target, 0o644);
    }
    return await build(copy);
  } catch (error) {
    // the error may give a command that builds this context by hand
    isInAdvice = error instanceof UserError && error.message.includes(copy);
    throw error;
  } finally {
    if (!isInAdvice) rmSync(copy, { recursive: true, force: true });
  }
}

function contentOf(fingerprint: string, { packageFiles = [] }: Server): Buffer {
  const path = packageFiles.find((file) => file.fingerprint === fingerprint)?.path;
  if (path === undefined)
    throw new UserError(`the image needs ${packageText(fingerprint)}; add its path to packages (PGRAFT_PACKAGES)`);
  const failure = (cause: string) =>
    new UserError(aboutFile(path, `${cause}; put ${packageText(fingerprint)} there, or plan again`));
  let content: Buffer;
  try {
    content = readFileSync(resolve(projectDirectory, path));
  } catch (error) {
    throw failure(`the file cannot be read (${(error as NodeJS.ErrnoException).code ?? messageOf(error)})`);
  }
  if (fingerprint.endsWith(createHash('sha256').update(content).digest('hex'))) return content;
  throw failure('the file has changed since the plan was made');
}
