/** The file that keeps all of Terraform's output of one deploy, without secrets. */
import { appendFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { DeclaredCluster } from '../../cluster/inventory.js';
import { messageOf } from '../lib/errors.js';
import { makePrivateDirectory, projectDirectory } from '../lib/paths.js';
import { logRedactor } from '../plan/redact.js';
import { knownSecrets } from '../state/secrets.js';

const keptLogs = 10;
const logName = /^deploy-\d{4}-[\dT.-]+Z\.log$/;

export interface DeployLog {
  /** A sentence that says where the output is, or why a part of it is missing. */
  readonly whereabouts: () => string;
  /** Never throws, because a full disk must not end the command while Terraform runs. */
  readonly add: (lines: readonly string[]) => void;
}

type Place = Pick<DeclaredCluster, 'prefix' | 'home'>;

/**
 * Begins the log of a deploy with the text of its plan.
 *
 * @returns undefined without a terminal, or if no log can be written. Nothing may be hidden then.
 */
export function logOnTerminal(
  plan: string,
  secrets: readonly string[],
  clusters: readonly Place[],
  directory = join(projectDirectory, '.pgraft'),
): DeployLog | undefined {
  if (!process.stdout.isTTY || !process.stderr.isTTY) return undefined;
  try {
    const log = openDeployLog(directory, () => [...secrets, ...clusters.flatMap(secretsOf)]);
    log.add([...plan.split('\n'), '']);
    return log;
  } catch (error) {
    console.error(`warning: no log can be written, so all of Terraform's output is shown: ${messageOf(error)}`);
    return undefined;
  }
}

/** Each cluster of an app may have a home of its own, which the readers of secrets take from the environment. */
function secretsOf({ prefix, home }: Place): string[] {
  const usual = process.env['PGRAFT_HOME'] ?? '';
  process.env['PGRAFT_HOME'] = home ?? usual;
  try {
    return knownSecrets(prefix);
  } finally {
    process.env['PGRAFT_HOME'] = usual;
  }
}

/**
 * Begins a new log, and removes the oldest ones.
 *
 * @param secrets asked at each write, because a first deploy creates the secrets while it runs
 * @throws when the file cannot be created
 */
export function openDeployLog(directory: string, secrets: () => readonly string[], now = new Date()): DeployLog {
  makePrivateDirectory(directory);
  const earlier = readdirSync(directory).filter((name) => logName.test(name));
  for (const name of earlier.sort().slice(0, 1 - keptLogs)) rmSync(join(directory, name), { force: true });
  const path = join(directory, `deploy-${now.toISOString().replaceAll(':', '-')}.log`);
  writeFileSync(path, '', { mode: 0o600, flag: 'wx' });
  const shown = relative(process.cwd(), path);
  const logLine = logRedactor();
  let failure: string | undefined;
  return {
    whereabouts: () =>
      failure === undefined
        ? `Terraform's output is in ${shown}.`
        : `Only a part of Terraform's output is in ${shown}: ${failure}`,
    add(lines) {
      try {
        const known = secrets();
        appendFileSync(path, lines.map((line) => `${logLine(line, known)}\n`).join(''), { mode: 0o600 });
      } catch (error) {
        failure ??= messageOf(error);
      }
    },
  };
}
