/** Waits for servers that accept no login yet because they replay their WAL, as a former primary does (safety.md R48). */
import { commandName } from '../../base/commands.mjs';
import type { Live } from '../access/open.js';
import { readExistingCluster } from '../access/read.js';
import { primaryOf, type ClusterView } from '../access/view.js';
import { stoppableClock } from '../lib/cancellation.js';
import { messageOf } from '../lib/errors.js';
import type { Report } from '../lib/report.js';
import { found, notYet, waitUntil } from '../lib/wait.js';

/** Milliseconds, unless replay moves. */
const deadline = 45_000;

/** @returns the cluster afterwards. A server whose replay stands still does not answer in it, and becomes a gap. */
export async function awaitReplays(live: Live, report: Report, end: AbortSignal): Promise<ClusterView> {
  const view = await readExistingCluster(live);
  if (primaryOf(view) === undefined || replaysOf(view) === '') return view;
  const probe = async () => {
    const replays = replaysOf(await readExistingCluster(live));
    return replays === '' ? found(true) : notYet(replays, { moving: replays });
  };
  const progress = (line: string) => {
    report.note(line);
  };
  const options = { deadline, progress, fix: `see ${commandName('status')}`, clock: stoppableClock(live.clock, end) };
  await waitUntil('the servers to open', probe, options).catch((error: unknown) => {
    end.throwIfAborted();
    report.note(messageOf(error));
  });
  return readExistingCluster(live);
}

/** The entry point's message names the segment, so it changes while replay moves. */
function replaysOf({ nodes, members }: ClusterView): string {
  return nodes
    .filter(({ id }) => members.some((member) => member.id === id))
    .flatMap(({ container, entryPoint }) =>
      entryPoint?.asked === true && entryPoint.state.reason === 'replaying'
        ? `${container} ${entryPoint.state.message}`
        : [],
    )
    .join('; ');
}
