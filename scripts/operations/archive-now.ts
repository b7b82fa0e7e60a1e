/** Makes the primary archive all WAL written so far, so that a restore can use it. */
import type { Report } from '../lib/report.js';
import { found, notYet, waitUntil } from '../lib/wait.js';
import type { Live } from '../status/open.js';
import { readCluster } from '../status/read.js';
import { primaryOf } from '../status/view.js';

const deadlines = { query: 5_000, stored: 120_000 };

/** Point-in-time recovery reaches a target time only if a commit follows it. */
const commit = 'select pg_current_xact_id()';
const closeSegment = 'select pg_walfile_name(pg_switch_wal()) as segment';
const lastStored = 'select last_archived_wal as last, last_archived_wal >= $1 as stored from pg_stat_archiver';

/**
 * Makes the primary archive all WAL written so far, so that a restore can use it.
 *
 * @returns false when there is no writable primary to ask
 */
export async function archiveNow(live: Live, report: Report): Promise<boolean> {
  const { sql, clock } = live;
  const view = await readCluster(live, { askEntryPoint: false });
  const endpoint = view === undefined ? undefined : primaryOf(view)?.endpoint;
  if (sql === undefined || endpoint === undefined) return false;
  const ask = async (text: string, values: readonly unknown[] = []) =>
    (await sql.query(endpoint, text, { values, deadline: deadlines.query }))[0];
  await report.step('the newest WAL is stored', async (progress) => {
    await ask(commit);
    const segment = (await ask(closeSegment))?.['segment'];
    const isStored = async () => {
      const answer = await ask(lastStored, [segment]);
      return answer?.['stored'] === true ? found(true) : notYet(`the last one stored is ${String(answer?.['last'])}`);
    };
    const fix = 'npm run status tells what is wrong with the store';
    await waitUntil(`segment ${String(segment)}`, isStored, { deadline: deadlines.stored, fix, clock, progress });
  });
  return true;
}
