/** Replaces a standby's data by a copy of the primary's. The server itself refuses where that would do harm. */
import { commandName } from '../../../base/commands.mjs';
import { isUnanswered } from '../../access/docker-errors.js';
import type { Live } from '../../access/open.js';
import { openWatch, readExistingCluster } from '../../access/read.js';
import { pickNode, type NodeView } from '../../access/view.js';
import { ofNode, runIn } from '../../access/image/client.js';
import { snippets } from '../../access/image/snippets.js';
import { UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import { problemOf } from '../../status/health.js';
import { notYetIn } from '../../status/outlook.js';
import { spareStandby } from '../clients/hold-clients.js';
import { whyDisksMissing } from '../machines/disk-checks.js';
import { underEitherName } from '../../migrations/former-commands.js';

/** Clone time grows with the data. */
const deadlines = { command: 60_000, begun: 300_000, copied: 24 * 3_600_000 };

interface ReinitOptions {
  /** The old data may make room even if no other standby has all commits. @default false */
  readonly inPlace?: boolean;
}

/** @param given name, container or id of the server @throws UserError when it refuses, or does not come back */
export async function reinit(
  live: Live,
  given: string,
  report: Report,
  { inPlace = false }: ReinitOptions = {},
): Promise<NodeView> {
  const { docker, clock } = live;
  const node = pickNode((await readExistingCluster(live)).nodes, given);
  const { id, container } = node;
  const missingDisk = (await whyDisksMissing(docker, [id])).get(id);
  if (missingDisk !== undefined && !node.postgres.accepting) throw new UserError(`nothing was changed: ${missingDisk}`);
  if (missingDisk !== undefined) report.note(`warning: ${missingDisk}`);
  if (node.docker.status !== 'running')
    throw new UserError(`${container} does not run, so it cannot copy anything; ${commandName('start')} starts it`);
  const fix = `the server continues the reinit by itself; see ${commandName('status')} and ${commandName('logs')}`;
  const risk = inPlace ? '; without another standby, the primary may hold the only copy until the clone ends' : '';
  await report.step(`${container} gives up its data${risk}`, async (progress) => {
    if (node.postgres.accepting && node.postgres.inRecovery) await spareStandby(live, node);
    await request(container, live, inPlace);
    const begun = async () => {
      const options = { deadline: deadlines.command };
      const { stdout, problem } = await runIn(docker, container, snippets.hasReinitBegun, options);
      return stdout.includes('begun')
        ? found(true)
        : notYet(problem || 'the server is still stopping, or waits for a primary');
    };
    await waitUntil('the copy to begin', begun, { deadline: deadlines.begun, fix, clock, progress });
  });
  await report.step(
    `${container} has the primary's data${node.reportReplica ? ' and streams' : ', streams and votes'}`,
    async (progress) => {
      const look = openWatch(live, clock);
      const isBack = async () => {
        const view = await look();
        if (view === undefined) throw new UserError(`no container of cluster ${live.prefix} is left`);
        const problem = problemOf(view, id);
        return problem === undefined ? found(true) : notYetIn(view, problem, [id]);
      };
      await waitUntil(`${container} to come back`, isBack, {
        deadline: deadlines.copied,
        every: 500,
        fix,
        clock,
        progress,
      });
    },
  );
  return node;
}

async function request(container: string, { docker }: Live, inPlace: boolean): Promise<void> {
  const command = ofNode('reinit', ...(inPlace ? ['in-place'] : []));
  const outcome = await underEitherName(command, async (one) =>
    runIn(docker, container, one, { deadline: deadlines.command }),
  );
  if (outcome.ok) return;
  if (inPlace && outcome.code === 'unsupported') {
    throw new UserError(
      `${container} runs an older image, which does not support --in-place; nothing was changed; make room on its disk for a new copy beside the old data, then run this again without --in-place`,
    );
  }
  const doubt = isUnanswered(outcome) ? `; ${commandName('status')} tells whether the copy has begun` : '';
  throw new UserError(`${container}: ${outcome.cause}${doubt}`);
}
