/** The source's part of npm run promote, which alone starts it (scripts/operations/sites/reach-source.ts). */
import { Command } from 'commander';
import { commandName } from '../../base/commands.mjs';
import { UserError } from '../lib/errors.js';
import { changeCluster } from '../operations/entry/change-cluster.js';
import { Source } from '../operations/sites/demotion.js';
import { answerRequests } from '../operations/sites/reach-source.js';

export const command = new Command('demote');

export async function run(): Promise<number> {
  if (!process.connected)
    throw new UserError(
      `demote cannot be run by itself; to demote a cluster, run ${commandName('promote')} for its standby cluster`,
    );
  try {
    const work = `${commandName('promote')} of its standby cluster`;
    await changeCluster('demote', work, async (live, { report }) => answerRequests(new Source(live, report)), {
      stoppable: false,
    });
    return 0;
  } finally {
    // an open channel would keep this process alive
    process.channel?.unref();
  }
}
