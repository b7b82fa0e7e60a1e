/** Writes a new app: reads the values, plans every file, and changes the directory only if nothing is refused. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { SettingsError } from '../../cluster/settings/checks.js';
import { orUndefined } from '../lib/errors.js';
import { gitignoreChange, packageChange, readPackageFile } from './additions.js';
import { keepKeysAdvice, recipientsFor, type Recipients } from './age-key.js';
import { appCommand, cdktfJson, mainTs, tsconfigJson } from './app-files.js';
import { makeChange, newFile, type Change } from './changes.js';
import { nextSteps } from './next-steps.js';
import { withAnswers, type Ask } from './questions.js';
import { storeCaChange } from './store-ca.js';
import { completed, readFlags, type Flags, type Project } from './values.js';
import { workflowOf, workflowPaths } from './workflow.js';

/**
 * @param ask undefined without a terminal
 * @returns what to print: the files, and the next steps
 * @throws SettingsError or UserError, before anything is written
 */
export async function initProject(directory: string, flags: Flags, ask?: Ask): Promise<string> {
  const given = readFlags(flags);
  const packageFile = readPackageFile(directory);
  const project = completed(
    given.name === undefined && ask !== undefined ? await withAnswers(given, ask, directory) : given,
  );
  const needsKey = project.bucket !== undefined && project.recipients === undefined;
  const key: Recipients | undefined = needsKey ? await recipientsFor(directory) : undefined;
  const bindings = project.hosts === undefined ? ['@cdktf/provider-docker'] : [];
  const packages = packageChange(packageFile, [...bindings, 'cdktf', 'constructs', 'tsx']);
  // In this order, an interruption leaves neither a key that Git sees, nor a main.ts whose private key is lost.
  const changes = [
    gitignoreChange(directory),
    ...(key?.change === undefined ? [] : [key.change]),
    ...newFiles(directory, { ...project, ...(key && { recipients: key.recipients }) }),
    packages,
  ];
  const refusals = changes.flatMap((one) =>
    one.action === 'refuse'
      ? [`${one.path} ${one.cause}`, ...(one.path === 'main.ts' ? keepKeysAdvice(directory) : [])]
      : [],
  );
  if (refusals.length > 0) throw new SettingsError([...refusals, 'init overwrites no file, and has written nothing']);
  for (const change of changes) makeChange(directory, change);
  const steps = nextSteps(project, {
    manager: managerOf(directory),
    hasNewPackages: packages.action === 'extend',
    hasKey: key?.change !== undefined,
    isPackageOutside: /^file:(\.\.|\/|~)/.test(packageFile.versions['pgraft-cluster'] ?? ''),
  });
  return [...changes.map(lineOf), '', ...steps].join('\n');
}

function newFiles(directory: string, project: Project): Change[] {
  const { certificate, ci } = project;
  return [
    newFile(directory, 'main.ts', mainTs(project)),
    newFile(directory, 'cdktf.json', cdktfJson, runsApp),
    newFile(directory, 'tsconfig.json', tsconfigJson, () => true),
    ...(certificate === undefined ? [] : [storeCaChange(directory, certificate)]),
    ...(ci === undefined ? [] : [newFile(directory, workflowPaths[ci], workflowOf(ci, project))]),
  ];
}

function runsApp(configuration: string): boolean {
  return orUndefined(() => (JSON.parse(configuration) as { app?: unknown }).app) === appCommand;
}

function managerOf(directory: string): string {
  if (existsSync(join(directory, 'pnpm-lock.yaml'))) return 'pnpm';
  return existsSync(join(directory, 'yarn.lock')) ? 'yarn' : 'npm';
}

function lineOf(change: Change): string {
  if (change.action === 'extend') return `extended  ${change.path} with ${change.added.join(', ')}`;
  return `${change.action === 'create' ? 'created' : 'kept   '}   ${change.path}`;
}
