/** Sweep runs at the end of a destroy. It removes the backup volume only if that is empty. */
import { readHookCall } from '../../cluster/hook-input.js';
import { backupsVolume } from '../../cluster/topology.js';
import { main } from '../lib/command.js';
import { askWhetherDockerAnswers } from '../access/docker-command.js';
import { UserError } from '../lib/errors.js';
import { $, outcomeOf } from '../lib/shell.js';

const limit = 30_000;

await main(async () => {
  const { input, cluster } = readHookCall('guard', process.env);
  const volume = backupsVolume(input.prefix);
  const quick = $({ timeout: limit, input: '' });
  const options = ['--rm', '--network', 'none', '--volume', `${volume}:/backups:ro`, '--entrypoint', 'ls'];
  const listing = await quick`docker run ${options} ${cluster.server.image} -A /backups`;
  const { ok, stdout } = outcomeOf(listing, 'docker run', limit);
  // a volume that cannot be listed may hold backups
  if (ok && stdout.trim() === '' && (await quick`docker volume rm ${volume}`).ok) return 0;
  // Terraform runs only a failed hook again
  const unanswered = await askWhetherDockerAnswers($);
  if (unanswered !== undefined) throw new UserError(unanswered);
  console.log(`its backups stay, in volume ${volume}; docker volume rm ${volume} removes them`);
  return 0;
});
