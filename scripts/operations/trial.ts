/**
 * Try an image with settings before any server gets them: what PostgreSQL takes at a reload it may refuse at its next start, or at the next
 * login, and then for all servers one after the other.
 */
import type { HookCluster } from '../../cluster/hook-input.js';
import { archiveFor } from '../lib/archives.js';
import { engineProblem } from '../lib/docker-answer.js';
import { UserError } from '../lib/errors.js';
import type { Report } from '../lib/report.js';
import { dockerWithInput, outcomeOf, type Shell } from '../lib/shell.js';
import type { Docker } from '../status/docker.js';
import { asSuperuser } from '../status/sql.js';
import { backupLines } from './backup-lines.js';
import { refuseObstacles, volumeDirectory } from './obstacles.js';
import { offerSettings } from './send-secrets.js';

export interface TrialTools {
  readonly $: Shell;
  readonly docker: Docker;
  readonly report: Report;
}

const deadlines = { try: 300_000, login: 10_000 };

/** @throws UserError with what PostgreSQL says of the settings; no server was touched then */
export async function trySettings(cluster: HookCluster, { $, docker }: TrialTools): Promise<void> {
  const { image, memory, environment } = cluster.server;
  const { containers, volumes } = await docker.objects(cluster.prefix);
  await refuseObstacles(containers, { environment, docker });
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

/** The store of backups takes a file, and gives it back. @throws UserError when it does not; no server was touched then */
export async function tryStore({ prefix, backup, server }: HookCluster, { $, docker }: TrialTools): Promise<void> {
  if (backup?.s3 === undefined) return;
  const input = backupLines(archiveFor(prefix, backup).archive, backup).map((line) => `${line}\n`);
  // it may be a container that the servers know by its name
  const { networks } = await docker.objects(prefix);
  const network = networks.slice(0, 1).flatMap((name) => ['--network', name]);
  const options = ['run', '--rm', '--interactive', '--no-healthcheck', ...network];
  await tryOnce([...options, server.image, 'try-backups'], input.join(''), $);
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
 * Give the settings that a reload can take to those servers that let nobody in, maybe for the ones that they have. The others get them once
 * all servers have the image that these may need.
 */
export async function letClientsIn(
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
