/**
 * Tries an image and its settings before any server gets them. PostgreSQL may accept a setting at a reload and refuse
 * it at the next start or login, which would break one server after the other.
 */
import type { HookCluster } from '../../cluster/hook-input.js';
import { backupsDirectory, backupsVolume } from '../../cluster/topology.js';
import { archiveFor } from '../lib/archives.js';
import { engineProblem } from '../lib/docker-command.js';
import { UserError } from '../lib/errors.js';
import type { Report } from '../lib/report.js';
import { dockerWithInput, outcomeOf, type Shell } from '../lib/shell.js';
import type { Docker } from '../status/docker.js';
import { asSuperuser } from '../status/sql.js';
import { backupLines, runWithStore } from './backup-settings.js';
import { offerSettings } from './node-commands.js';
import { refuseObstacles, volumeDirectory } from './obstacles.js';

export interface TrialTools {
  readonly $: Shell;
  readonly docker: Docker;
  readonly report: Report;
}

const deadlines = { try: 300_000, login: 10_000, inspect: 10_000 };

/** @throws UserError with PostgreSQL's error about the settings; no server was touched */
export async function trySettings(cluster: HookCluster, { $, docker }: TrialTools): Promise<void> {
  const { image, memory, environment } = cluster.server;
  const { containers, volumes } = await docker.objects(cluster.prefix);
  await refuseObstacles(containers, cluster, docker);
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
  for (const mount of mounts) await tryOnce([...options, ...mount, image, 'try-settings'], input, $);
}

/** Writes a file to the backup repository and reads it back. @throws UserError on failure; no server was touched */
export async function tryStore({ prefix, backup, server }: HookCluster, { $, docker }: TrialTools): Promise<void> {
  if (backup === undefined) return;
  // a volume that does not exist yet will be writable, and a failed trial must leave none behind
  if (backup.s3 === undefined && !(await hasVolume(backupsVolume(prefix), $))) return;
  const { archive } = archiveFor(prefix, backup);
  // in a volume, the archive's own path would leave an empty directory
  const lines = backup.s3 === undefined ? [`repo1-path=${backupsDirectory}`] : backupLines(archive, backup);
  const options = await runWithStore(archive, { prefix, docker, access: 'rw' });
  await tryOnce([...options, server.image, 'try-backups'], lines.join('\n'), $);
}

async function hasVolume(name: string, $: Shell): Promise<boolean> {
  return (
    (await dockerWithInput(['volume', 'inspect', name], { $, input: '', limit: deadlines.inspect })).exitCode === 0
  );
}

async function tryOnce(args: readonly string[], input: string, $: Shell): Promise<void> {
  const limit = deadlines.try;
  const { ok, problem } = outcomeOf(await dockerWithInput(args, { $, input, limit }), 'docker run', limit);
  if (ok) return;
  const [, complaint] = /(?:^|; )pgraft-node: (.*)$/.exec(problem) ?? [];
  throw new UserError(
    engineProblem(problem) ??
      `no server was changed: ${complaint ?? `the settings could not be tried: ${problem}; see "docker info", then deploy again`}`,
  );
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
