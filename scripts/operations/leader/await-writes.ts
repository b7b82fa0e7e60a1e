/** Waits for the first primary of a new Raft group. */
import type { Endpoint } from '../../../cluster/endpoints.js';
import type { Live } from '../../access/open.js';
import { messageOf } from '../../lib/errors.js';
import { found, notYet, waitUntil, type WaitOptions } from '../../lib/wait.js';

const text = 'select writable and synchronous_in_force as writes from pgraft_get_cluster_status()';
/** Milliseconds. */
const queryDeadline = 2_000;

/**
 * By SQL only, because a docker command would take CPU time from the start.
 *
 * @param subject completes the sentence "waited 30s for ... to accept writes"
 */
export async function awaitWrites(
  subject: string,
  endpoints: readonly Endpoint[],
  { sql, clock }: Pick<Live, 'sql' | 'clock'>,
  wait: Omit<WaitOptions, 'clock'>,
): Promise<void> {
  const probe = async () => {
    const answers = await Promise.allSettled(
      endpoints.map(async (endpoint) => sql?.query(endpoint, text, { deadline: queryDeadline })),
    );
    if (answers.some((answer) => answer.status === 'fulfilled' && answer.value?.[0]?.['writes'] === true))
      return found(true);
    const failures = answers.flatMap((answer) => (answer.status === 'rejected' ? [messageOf(answer.reason)] : []));
    return notYet(['the new Raft group has no primary yet', ...failures].join('; '));
  };
  await waitUntil(`${subject} to accept writes`, probe, { ...wait, clock });
}
