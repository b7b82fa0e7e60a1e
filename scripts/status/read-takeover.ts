/** Asks the servers of a standby cluster what they lack to take over (images/server/node/sites/takeover.sh). */
import { serverMessage } from '../../base/commands.mjs';
import type { Docker } from '../access/docker.js';
import { ofNode, runIn } from '../access/image/client.js';
import { orUnanswered } from '../access/server-volumes.js';
import type { OnUnknown } from '../access/sql.js';
import type { ClusterView } from '../access/view.js';
import type { TakeoverFacts } from '../access/view-details.js';
import { followFactsOf, standbyOf } from './standby.js';

/** Of the servers that serve reads; undefined for any other kind of cluster. */
export async function readTakeover(
  docker: Docker,
  view: ClusterView,
  deadline: number,
  onUnknown: OnUnknown,
): Promise<TakeoverFacts[] | undefined> {
  if (standbyOf(view)?.role !== 'following') return undefined;
  const serving = view.nodes.filter((node) => followFactsOf(node)?.replayed !== undefined);
  const answers = serving.map(async ({ id, container }): Promise<TakeoverFacts[]> => {
    const { ok, stdout, code, problem } = await orUnanswered(
      runIn(docker, container, ofNode('takeover', 'status'), { deadline }),
    );
    if (ok) return [{ id, ...factsIn(stdout) }];
    if (code === 'unsupported') return [{ id, limits: [], logins: [], isUnsupported: true }];
    onUnknown(id, problem);
    return [];
  });
  return (await Promise.all(answers)).flat();
}

function factsIn(text: string): Omit<TakeoverFacts, 'id'> {
  const values = (name: string) =>
    text.split('\n').flatMap((line) => (line.startsWith(`${name}=`) ? line.slice(name.length + 1) : []));
  const [trial] = values('backups');
  const facts = { limits: values('limit'), logins: values('login') };
  if (trial === undefined) return facts;
  if (trial === 'yes' || trial === 'none') return { ...facts, backups: trial === 'yes' ? 'usable' : 'undeclared' };
  return { ...facts, backups: { problem: serverMessage(trial) } };
}
