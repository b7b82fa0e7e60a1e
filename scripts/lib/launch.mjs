/** Runs a program of dist/. This is plain JavaScript, because a checkout may have to build that first. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { isInstalled, isPackaged, programDirectory, projectDirectory } from '../../base/directories.mjs';
import { makeDirectory, replaceFile } from '../../base/durable.mjs';
import { parseEnvText } from '../../base/env-syntax.mjs';
import { fileProblem } from '../../base/file-problem.mjs';
import { SetupError } from '../../base/setup-error.mjs';
import { readTextFile } from '../../base/text-file.mjs';
import { printError } from './hook-errors.mjs';
import { withSourceFrames } from './source-frames.mjs';

/**
 * @param {'cli' | 'app'} target
 * @param {string} entry such as main or hook-join
 */
export async function launch(target, entry) {
  // Ignore variables meant for other projects. With them pg would load a missing package, docker would look for our
  // image in a registry, or the built image would stay inside a builder.
  for (const name of ['NODE_PG_FORCE_NATIVE', 'DOCKER_DEFAULT_PLATFORM', 'DOCKER_CONTENT_TRUST', 'BUILDX_BUILDER'])
    delete process.env[name];
  const home = homeInEnvFile();
  if (home) process.env['PGRAFT_HOME'] ??= home;
  process.on('uncaughtExceptionMonitor', (error) => {
    if (error instanceof Error && error.stack !== undefined) error.stack = withSourceFrames(error.stack);
  });
  await reportingMistakes(async () => {
    let directory = join(programDirectory, 'dist', target);
    if (isPackaged) expectBuilt(directory);
    else directory = await (await import('../../setup/dist.mjs')).runnableBuild(target);
    // init stores nothing in .pgraft, and a refused init must leave the directory as it was
    if (isInstalled && process.argv[2] !== 'init') keepOutOfGit();
    await import(pathToFileURL(join(directory, `${entry}.js`)).href);
  });
}

/** An error that the user can fix is one message and exit status 1. @param {() => Promise<void>} work */
export async function reportingMistakes(work) {
  try {
    await work();
  } catch (error) {
    const message = error instanceof SetupError ? error.message : fileProblem(error);
    if (message === undefined) throw error;
    printError(message);
    process.exitCode = 1;
  }
}

/** @param {string} directory */
function expectBuilt(directory) {
  if (existsSync(directory)) return;
  throw new SetupError(
    `${directory} is missing, because the package was installed from its sources without its script "prepare"`,
    'install it again with scripts allowed, or install the tarball that npm pack makes',
  );
}

/** .pgraft gets states and secrets, and is in the user's repository. */
function keepOutOfGit() {
  const directory = join(projectDirectory, '.pgraft');
  try {
    if (existsSync(join(directory, '.gitignore'))) return;
    makeDirectory(directory);
    replaceFile(join(directory, '.gitignore'), '*\n');
  } catch {
    // a command that only reads needs no such directory, and one that writes reports the cause
  }
}

/** Errors are ignored: the command reads the file again and reports them. */
function homeInEnvFile() {
  try {
    return parseEnvText(readTextFile(join(projectDirectory, '.env')) ?? '').values['PGRAFT_HOME'];
  } catch {
    return undefined;
  }
}
