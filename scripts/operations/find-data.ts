/** Finds out whether a cluster has data, also while it has no servers. Read-only. */
import type { HookCluster } from '../../cluster/hook-input.js';
import { UserError } from '../lib/errors.js';
import { outcomeOf, type Shell } from '../lib/shell.js';
import type { Docker } from '../status/docker.js';
import { askState, readState, type NodeAnswer, type NodeState } from '../status/node-state.js';
import { volumeDirectory } from '../status/server-facts.js';

const deadline = 60_000;

/**
 * Looks into every volume with the cluster's label, also those of servers that are not declared.
 *
 * @returns the first that has, or has had, data; undefined if there is none
 * @throws UserError when none is seen to have data, and one cannot be read
 */
export async function findData(
  { prefix, nodes, server }: Pick<HookCluster, 'prefix' | 'nodes' | 'server'>,
  { $, docker }: { readonly $: Shell; readonly docker: Docker },
): Promise<string | undefined> {
  const { containers, volumes } = await docker.objects(prefix);
  const running = containers.filter(({ status }) => status === 'running');
  const stateOf = async (volume: string): Promise<NodeAnswer> => {
    const id = nodes.find((node) => node.volume === volume)?.id;
    const own = running.find(({ node }) => node === id);
    const answer = own && (await askState(docker, own.container, deadline));
    if (answer?.asked === true) return answer;
    const options = ['--rm', '--pull', 'never', '--network', 'none', '--no-healthcheck'];
    const mount = ['--volume', `${volume}:${volumeDirectory}:ro`];
    const output = await $({ timeout: deadline, input: '' })`docker run ${options} ${mount} ${server.image} state`;
    const { ok, stdout, problem } = outcomeOf(output, 'docker run', deadline);
    return ok ? readState(stdout) : { asked: false, problem };
  };
  let doubt: string | undefined;
  for (const volume of volumes) {
    const answer = await stateOf(volume);
    if (!answer.asked) doubt = `volume ${volume} may have data, and cannot be read: ${answer.problem}`;
    else if (!isUnused(answer.state)) return volume;
  }
  if (doubt !== undefined) throw new UserError(`${doubt}; fix that, then run this again`);
  return undefined;
}

/** A server that has secrets and no formation token belongs to a cluster that has formed. */
function isUnused({ data, raft, configured, formation, phase }: NodeState): boolean {
  const isNew = formation === 'token' || (formation === 'none' && configured === 'no');
  return isNew && data === 'none' && raft === 'none' && phase !== 'initializing';
}
