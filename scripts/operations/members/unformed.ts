/** Asks the servers whether their cluster has ever formed, for a runner that has no record of its first deploy. Read-only. */
import { answeringObjects, type Docker } from '../../access/docker.js';
import { askState } from '../../access/node-state.js';
import type { NamedObject } from '../../preflight/guards.js';

const answerLimit = 5_000;

/** The containers that answer; none if one shows a formed cluster, whose first deploy another checkout has finished. */
export async function startedAndUnformed<T extends Pick<NamedObject, 'kind' | 'name'>>(
  objects: readonly T[],
  docker: Docker,
): Promise<T[]> {
  const containers = objects.filter(({ kind }) => kind === 'container');
  const asked = containers.map(async (container) => {
    const answer = await askState(docker, container.name, answerLimit);
    return answer.asked ? [{ container, ...answer.state }] : [];
  });
  const answers = (await Promise.all(asked)).flat();
  // a server that was added later has data, and never had a token
  const hasFormed = answers.some(
    ({ formation, data }) => formation === 'consumed' || (formation === 'none' && data === 'present'),
  );
  return hasFormed ? [] : answers.map(({ container }) => container);
}

/** Whether there are servers, and each was never started or says that it has not formed. @throws UnreachableError */
export async function hasUnformedServers(prefix: string, docker: Docker): Promise<boolean> {
  const { containers } = await answeringObjects(prefix, docker);
  const started = containers
    .filter(({ status }) => status !== 'created')
    .map(({ container }) => ({ kind: 'container' as const, name: container }));
  return containers.length > 0 && (await startedAndUnformed(started, docker)).length === started.length;
}
