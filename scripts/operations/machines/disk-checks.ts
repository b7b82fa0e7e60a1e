/** Keeps a deploy or a command from taking a disk that is not mounted for data that is lost. */
import { commandName } from '../../../base/commands.mjs';
import { isActive, machineName } from '../../../cluster/hosts.js';
import { containerName, volumeName } from '../../../cluster/topology.js';
import { defaultDirectory } from '../../access/data-disk.js';
import type { ClusterObjects } from '../../access/docker.js';
import type { Engines } from '../../access/engines.js';
import { UserError } from '../../lib/errors.js';
import { diskSentence, missingDiskIn, readMissingDisks } from '../../status/disks.js';
import type { Examined } from './machine-faults.js';

/** Cause and fix for those of the machines `ids` that are known to lack their disk, by id. */
export async function whyDisksMissing(
  { engines }: Pick<Engines, 'engines'>,
  ids: readonly number[],
): Promise<Map<number, string>> {
  const asked = engines.filter(({ machine }) => machine !== undefined && ids.includes(machine.id));
  const { missingDisks } = await readMissingDisks(asked);
  return new Map(
    asked.flatMap(({ machine }) => {
      const disk = missingDisks.find(({ id }) => id === machine?.id);
      return machine === undefined || disk === undefined ? [] : [[machine.id, diskSentence(machine, disk)] as const];
    }),
  );
}

/** Asks only the machines whose Docker answers and lacks the server's volume. @throws UserError */
export async function expectDisks(
  prefix: string,
  docker: Pick<Engines, 'engines'>,
  { machines = [], volumes }: Pick<ClusterObjects, 'machines' | 'volumes'>,
): Promise<void> {
  const empty = machines.filter(
    ({ id, problem }) => problem === undefined && !volumes.includes(volumeName(prefix, id)),
  );
  const causes = await whyDisksMissing(
    docker,
    empty.map(({ id }) => id),
  );
  if (causes.size > 0) throw new UserError(`nothing was changed: ${[...causes.values()].join('\n       ')}`);
}

/** What a deploy says about the disk of a machine whose Docker answers. Pure. */
export function diskFindings(
  prefix: string,
  { machine, mounts, objects }: Pick<Examined, 'machine' | 'mounts' | 'objects'>,
): { refusal?: string; remark?: string } {
  const missing = missingDiskIn(machine.id, mounts);
  if (missing !== undefined) {
    // A server that lives on the root disk already gets no new copy there.
    const has = (wanted: string) => objects.some(({ name, cluster }) => name === wanted && cluster === prefix);
    const hasServer = has(volumeName(prefix, machine.id)) && has(containerName(prefix, machine.id));
    return { [hasServer ? 'remark' : 'refusal']: diskSentence(machine, missing) };
  }
  if (mounts?.own === undefined || mounts.isUnmanaged || !isActive(machine)) return {};
  const { own, required } = mounts;
  if (required?.includes(own) === true) return {};
  const finding =
    required === undefined
      ? 'and whether Docker waits for that mount could not be checked, because "systemctl show docker" fails there'
      : 'and Docker would also start without that mount';
  const fix =
    own === defaultDirectory
      ? `"${commandName('provision', '--disk', `${machine.id}=<device>`)}" makes Docker wait for it, and formats nothing`
      : `docker.service needs a drop-in with RequiresMountsFor=${own}`;
  return {
    remark:
      `${machineName(machine)} has Docker's data on the mount ${own}, ${finding}. After a boot without the disk, its server ` +
      `would seem to have lost its data; ${fix} (docs/guide/data-disk.md#a-disk-that-is-mounted-already)`,
  };
}
