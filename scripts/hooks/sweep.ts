/**
 * Sweep runs at the end of a destroy, when nothing listens any more. It removes the backup volume only if that is empty.
 * With `hosts`, it removes the firewall's rules, and forgets the machines.
 */
import { readHookCall } from '../../cluster/hook-input.js';
import { backupsVolume } from '../../cluster/topology.js';
import { main } from '../lib/command.js';
import { changeRecord } from '../state/deploy-record.js';
import { ancestorTerraform, isTearingDown } from '../lib/processes.mjs';
import { openReport } from '../lib/report.js';
import { removeUnusedRules } from '../operations/firewall/remove-rules.js';
import { openDocker } from '../access/docker.js';
import { openEngines } from '../access/engines.js';

const deadline = 30_000;

await main(async () => {
  const { input, cluster } = readHookCall('guard', process.env);
  if (cluster.machines !== undefined) {
    // a repeated first deploy replaces Guard, too. Machines have no backup volume
    if (!isTearingDown(ancestorTerraform())) return 0;
    await removeUnusedRules(input.prefix, { docker: openDocker(), report: openReport() });
    changeRecord(input.prefix, { hosts: undefined, firewall: undefined });
    return 0;
  }
  const volume = backupsVolume(input.prefix);
  const engine = openEngines().engineOf(volume);
  const ls = { image: cluster.server.image, entrypoint: 'ls', command: ['-A', '/backups'] };
  const { ok, stdout } = await engine.runContainer({ ...ls, volumes: [`${volume}:/backups:ro`] }, { deadline });
  // a volume that cannot be listed may hold backups
  if (ok && stdout.trim() === '' && (await engine.remove('volume', [volume])).ok) return 0;
  // Terraform runs only a failed hook again
  await engine.expectReachable();
  console.log(`its backups stay, in volume ${volume}; docker volume rm ${volume} removes them`);
  return 0;
});
