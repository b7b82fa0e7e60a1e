/**
 * Tries an image and its settings before any server gets them. PostgreSQL may accept a setting at a reload and refuse
 * it at the next start or login, which would break one server after the other.
 */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { backupsDirectory, backupsVolume } from '../../../cluster/topology.js';
import { archiveFor } from '../../lib/archives.js';
import { engineProblem, hasVolume } from '../../access/docker-command.js';
import { UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { dockerWithInput, outcomeOf, type Shell } from '../../lib/shell.js';
import type { Docker } from '../../access/docker.js';
import { volumeDirectory } from '../../access/server-facts.js';
import { asSuperuser } from '../../access/sql.js';
import { backupLines, runWithStore } from '../backups/backup-settings.js';
import { merged, type Findings } from './findings.js';
import { offerSettings } from '../node-commands.js';

export interface TrialTools {
  readonly $: Shell;
  readonly docker: Docker;
  readonly report: Report;
}

const deadlines = { try: 300_000, login: 10_000 };

/** Starts PostgreSQL in a container of its own, and changes nothing. @throws UserError when Docker does not answer */
export async function trySettings(cluster: HookCluster, { $, docker }: Omit<TrialTools, 'report'>): Promise<Findings> {
  const { image, memory, environment } = cluster.server;
  const { volumes } = await docker.objects(cluster.prefix);
  const input = cluster.reloadable === '' ? '' : `${cluster.reloadable}\n`;
  const present = cluster.nodes.filter(({ volume }) => volumes.includes(volume));
  // each server has certificates of its own
  const tried = /^ssl/m.test(cluster.reloadable) ? present : present.slice(0, 1);
  const options = [
    ...['run', '--rm', '--interactive', '--network', 'none', '--no-healthcheck'],
    ...(memory === 0 ? [] : ['--memory', `${memory}m`, '--memory-swap', `${memory}m`]),
    ...environment.flatMap((variable) => ['--env', variable]),
  ];
  const mounts = tried.length === 0 ? [[]] : tried.map(({ volume }) => ['--volume', `${volume}:${volumeDirectory}:ro`]);
  for (const mount of mounts) {
    const failure = await tryOnce([...options, ...mount, image, 'try-settings'], input, $);
    if (failure !== undefined) return failure;
  }
  return merged();
}

/** Writes a file to the backup repository and reads it back. @throws UserError when Docker does not answer */
export async function tryStore({ prefix, backup, server }: HookCluster, { $, docker }: TrialTools): Promise<Findings> {
  if (backup === undefined) return merged();
  // a volume that does not exist yet will be writable, and a failed trial must leave none behind
  if (backup.s3 === undefined && !(await hasVolume(backupsVolume(prefix), $))) return merged();
  const { archive } = archiveFor(prefix, backup);
  // in a volume, the archive's own path would leave an empty directory
  const lines = backup.s3 === undefined ? [`repo1-path=${backupsDirectory}`] : backupLines(archive, backup);
  const options = await runWithStore(archive, { prefix, docker, access: 'rw' });
  return (await tryOnce([...options, server.image, 'try-backups'], lines.join('\n'), $)) ?? merged();
}

/** @returns undefined if it passes */
async function tryOnce(args: readonly string[], input: string, $: Shell): Promise<Findings | undefined> {
  const limit = deadlines.try;
  const { ok, problem } = outcomeOf(await dockerWithInput(args, { $, input, limit }), 'docker run', limit);
  if (ok) return undefined;
  const unreachable = engineProblem(problem);
  if (unreachable !== undefined) throw new UserError(unreachable);
  const [, complaint] = /(?:^|; )pgraft-node: (.*)$/.exec(problem) ?? [];
  if (complaint !== undefined) return merged({ refusals: [complaint] });
  return merged({ unanswered: [`the settings could not be tried: ${problem}; see "docker info"`] });
}

/**
 * Sends the reloadable settings early to servers that refuse logins, because their current settings may be the cause.
 * The other servers get them after the rolling update, since the settings may need the new image.
 */
export async function repairLogins(
  { prefix, reloadable }: HookCluster,
  { docker, report }: Pick<TrialTools, 'docker' | 'report'>,
): Promise<void> {
  const { containers } = await docker.objects(prefix);
  const running = containers.filter(({ status }) => status === 'running');
  await Promise.all(
    running.map(async ({ container }) => {
      const { ok } = await docker.exec(container, [...asSuperuser, '--command', 'select 1'], {
        deadline: deadlines.login,
      });
      if (!ok) await offerSettings(container, { docker, reloadable, report });
    }),
  );
}
