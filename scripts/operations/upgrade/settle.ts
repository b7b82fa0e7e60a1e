/** Finishes or undoes an upgrade that was interrupted. It needs no PostgreSQL and no running container. */
import { newestVersion, oldestVersion } from '../../../cluster/postgres-version.js';
import { mayBeUpgraded, dataVersionsIn, type DataVersion } from '../../access/data-versions.js';
import type { ClusterObjects, Docker } from '../../access/docker.js';
import { observe } from '../../access/observation.js';
import { changeVolume, noImage, serverVolumes, type ServerVolume } from '../../access/server-volumes.js';
import { decideUpgrade } from '../../access/image/snippets.js';
import { UserError } from '../../lib/errors.js';
import { decide } from './decide.js';
import type { Tools } from '../shared/tools.js';

type Step = Parameters<typeof decideUpgrade>[0];

/** After `wait`, a server is undone or ready, so the second decision is another. */
const rounds = 3;

/** Call it under the cluster's lock. @throws UserError when it cannot be decided; no server was changed then */
export async function settleUpgrade(prefix: string, objects: ClusterObjects, { docker, report }: Tools): Promise<void> {
  if (!mayBeUpgraded(prefix, objects)) return;
  const volumes = serverVolumes(prefix, objects);
  const runIn = async (servers: readonly DataVersion[], command: Step) => {
    const chosen = volumes.filter(({ id }) => servers.some((server) => server.id === id));
    await Promise.all(chosen.map(async (volume) => tell(volume, command, docker)));
  };
  for (let round = 0; round < rounds; round += 1) {
    const decision = decide(dataVersionsIn(await observe(prefix, docker, { parts: ['dataVersion'], objects })));
    switch (decision.kind) {
      case 'nothing':
        return;
      case 'stop':
        throw new UserError(decision.reason);
      case 'wait':
        await runIn(decision.servers, 'abandon');
        break;
      case 'finish':
        return report.step(`the interrupted upgrade to PostgreSQL ${newestVersion} is finished`, async () =>
          runIn(decision.servers, 'commit'),
        );
      case 'undo':
        return report.step(
          `the interrupted upgrade is undone, and PostgreSQL ${oldestVersion} starts again`,
          async () => runIn(decision.servers, 'undo'),
        );
    }
  }
  throw new UserError('another deploy is upgrading PostgreSQL; run this again when that has ended');
}

async function tell(server: ServerVolume, command: Step, docker: Docker): Promise<void> {
  const outcome = await changeVolume(server, decideUpgrade(command), docker);
  if (outcome?.ok === true) return;
  throw new UserError(`${server.volume}, pgraft-node upgrade ${command}: ${outcome?.problem ?? noImage}; deploy again`);
}
