/** Finds out whether a cluster has data, also while it has no servers. Read-only. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { machineIdOf } from '../../../cluster/hosts.js';
import { UserError } from '../../lib/errors.js';
import type { Docker } from '../../access/docker.js';
import { dockerOn } from '../../access/engine.js';
import { askState, readState, type NodeAnswer, type NodeState } from '../../access/node-state.js';
import { volumeDirectory } from '../../access/image/paths.js';

const deadline = 60_000;

/** No volume has data, but a deploy after the loss has made the empty servers members of the lost cluster. */
export class EmptyMembersError extends UserError {}

/**
 * Looks into every volume with the cluster's label, also those of servers that are not declared.
 *
 * @returns the first that has, or has had, data; undefined if there is none
 * @throws UserError when none is seen to have data, and one cannot be read; EmptyMembersError
 */
export async function findData(
  { prefix, nodes, server }: Pick<HookCluster, 'prefix' | 'nodes' | 'server'>,
  docker: Docker,
): Promise<string | undefined> {
  const { containers, volumes: all } = await docker.objects(prefix);
  // a name that every machine has is no server's, and reading it on a machine without it would create it
  const volumes = all.filter((volume) => docker.machines === undefined || machineIdOf(prefix, volume) !== undefined);
  const running = containers.filter(({ status }) => status === 'running');
  const stateOf = async (volume: string): Promise<NodeAnswer> => {
    const id = nodes.find((node) => node.volume === volume)?.id;
    const own = running.find(({ node }) => node === id);
    const answer = own && (await askState(docker, own.container, deadline));
    if (answer?.asked === true) return answer;
    const reader = { image: server.image, command: ['state'] as const, volumes: [`${volume}:${volumeDirectory}:ro`] };
    const { ok, stdout, problem } = await docker.engineOf(volume).runContainer(reader, { deadline });
    return ok ? readState(stdout) : { asked: false, problem };
  };
  let doubt: string | undefined;
  const waiting: string[] = [];
  for (const volume of volumes) {
    const answer = await stateOf(volume);
    if (!answer.asked) doubt = `volume ${volume} may have data, and cannot be read: ${answer.problem}`;
    else if (hasOnlySecrets(answer.state)) waiting.push(volume);
    else if (!isUnused(answer.state)) return volume;
  }
  if (doubt !== undefined) throw new UserError(`${doubt}; fix that, then run this again`);
  if (waiting.length === 0) return undefined;
  const commandFor = (volume: string) => dockerOn(docker.engineOf(volume));
  const removals = [...new Set(waiting.map(commandFor))].map((command) => {
    const own = waiting.filter((volume) => commandFor(volume) === command);
    const users = `${command} ps --all --quiet ${own.map((volume) => `--filter volume=${volume}`).join(' ')}`;
    return `${command} rm --force $(${users}); ${command} volume rm ${own.join(' ')}`;
  });
  throw new EmptyMembersError(
    `no volume has data, but a deploy after the loss has left the lost cluster's secrets in ${waiting.join(', ')}, where ` +
      `no restore can begin; run ${removals.join('; ')}, then run this again`,
  );
}

/** A member that lost its volume and got the secrets again. It waits for a primary to copy from. */
function hasOnlySecrets(state: NodeState): boolean {
  const { configured, formation, system_identifier } = state;
  const isMember = configured === 'yes' && formation === 'none';
  return isMember && system_identifier === '' && isUnused({ ...state, configured: 'no' });
}

/** A server that has secrets and no formation token belongs to a cluster that has formed. */
function isUnused({ data, raft, configured, formation, phase }: NodeState): boolean {
  const isNew = formation === 'token' || (formation === 'none' && configured === 'no');
  return isNew && data === 'none' && raft === 'none' && phase !== 'initializing';
}
