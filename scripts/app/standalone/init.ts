/** `pgraft_cluster --init`: brings a cluster up with the documented output. A healthy cluster is left unchanged. */
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { clusterTopology, type ClusterTopology } from '../../../cluster/topology.js';
import { UserError } from '../../lib/errors.js';
import type { Progress } from '../../lib/progress.js';
import type { Report } from '../../lib/report.js';
import { problemsOf } from '../../status/health.js';
import { healthSentence } from '../../status/verdict.js';
import { withLive } from '../../access/open.js';
import { readStatus } from '../../status/read-status.js';
import { brokenCompanions } from '../../status/sidecars.js';
import type { ClusterView } from '../../access/view.js';
import { readStanding } from '../../operations/adoption/standing.js';
import { confirmChange } from './confirm-change.js';
import { startCluster } from './start.js';
import { progressIn } from '../../operations/deploy/deploy-lines.js';
import { initLines, provenBy, type InitLine } from '../../operations/deploy/init-page.js';

export interface InitOptions {
  readonly progress: Progress;
  /** Called after the preflight checks have passed, before anything is created. */
  readonly beforeDeploy: () => void;
}

/**
 * Like npm start, this resumes an interrupted first start and starts stopped servers.
 *
 * @throws UserError when a cluster of another size exists, or a step fails
 */
export async function initialize(settings: ClusterSettings, { progress, beforeDeploy }: InitOptions): Promise<void> {
  const present = await inspectCluster(settings);
  if (present?.formed === true) {
    const { prefix, nodes } = settings;
    // with hosts the size is declared, and no flag
    if (settings.hosts === undefined && present.size !== nodes)
      throw new UserError(otherSize(prefix, present.size, nodes));
    if (
      present.size === nodes &&
      problemsOf(present.view).length === 0 &&
      brokenCompanions(present.view).length === 0
    ) {
      progress.print(`cluster ${prefix} runs already (${healthSentence(present.view)}): nothing was changed`);
      return;
    }
  }
  const page = openPage(clusterTopology(settings), progress);
  await startCluster(settings, {
    report: quietReport(progress),
    beforeDeploy: () => {
      beforeDeploy();
      page.complete('begin');
    },
    confirm: async (change) => {
      if (change.isNewHere && process.stdin.isTTY && process.stderr.isTTY) await confirmChange(change, progress);
    },
    output: page.onLine,
  });
  page.completeAll();
}

interface Present {
  readonly view: ClusterView;
  readonly formed: boolean;
  readonly size: number;
}

async function inspectCluster(settings: ClusterSettings): Promise<Present | undefined> {
  return withLive(settings, async (live) => {
    const view = await readStatus(live);
    if (view === undefined) return undefined;
    if (view.members.length > 0) return { view, formed: true, size: view.members.length };
    // stopped servers have their declaration, and secrets.json may be missing or old
    const { applied } = await readStanding(settings.prefix, live.docker);
    const formed = applied !== undefined || live.secrets?.formed === true;
    const known = applied?.cluster.nodes.length ?? live.secrets?.members.length;
    return { view, formed, size: known === undefined || known === 0 ? view.nodes.length : known };
  });
}

function otherSize(prefix: string, size: number, nodes: number): string {
  return (
    `there is a cluster ${prefix} with ${size} ${size === 1 ? 'server' : 'servers'}, and --init would make one with ${nodes}; ` +
    `nothing was changed. Say --nodes ${size}, or choose another PGRAFT_PREFIX for a second cluster, or remove this one ` +
    'with all its data: npx --no-install pgraft_cluster --docker --destroy'
  );
}

/** Shows the steps of npm start only as progress details. */
function quietReport(progress: Progress): Report {
  return {
    note: () => undefined,
    step: async (_title, work) =>
      work((line) => {
        progress.detail(line);
      }),
  };
}

/** Prints each documented line as soon as its step and all earlier steps are complete. */
function openPage(cluster: ClusterTopology, progress: Progress) {
  const waiting = initLines(cluster);
  const proven = new Set<InitLine['id']>();
  const complete = (...ids: InitLine['id'][]) => {
    for (const id of ids) proven.add(id);
    for (let [line] = waiting; line !== undefined && proven.has(line.id); [line] = waiting) {
      progress.print(`✓ ${line.text}`);
      waiting.shift();
    }
    const [next] = waiting;
    progress.working(next?.id === 'end' ? 'Waiting until every server is healthy...' : (next?.text ?? ''));
  };
  return {
    complete,
    completeAll: () => {
      complete(...waiting.map(({ id }) => id));
    },
    onLine: (line: string) => {
      const detail = progressIn(line);
      if (detail !== undefined) progress.detail(detail);
      complete(...provenBy(line, cluster));
    },
  };
}
