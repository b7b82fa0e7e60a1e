/** Gives the servers of a standby cluster the S3 keys of the environment, with which they read their source's archive. */
import { commandName } from '../../../base/commands.mjs';
import type { Docker } from '../../access/docker.js';
import { readFollowFacts } from '../../access/follow-facts.js';
import type { Live } from '../../access/open.js';
import { writeSite } from '../../access/site.js';
import { noCancellation } from '../../lib/cancellation.js';
import { isRefusal, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { expectAllRunning } from '../backups/new-archive.js';
import { expectNewS3Keys } from '../backups/new-s3-keys.js';
import { listArchive } from '../backups/restore-data.js';
import type { RecordedStandby } from './find-standby.js';
import { sendSource } from './followers.js';
import { runStep } from './node-steps.js';
import { pollSource } from './poll-source.js';

/** It writes nothing to the store, and can be repeated. Call it under the cluster's lock. @throws UserError */
export async function sendFollowersS3Keys({ cluster, site }: RecordedStandby, live: Live, report: Report) {
  const { prefix, docker } = live;
  const keys = expectNewS3Keys();
  const { s3 } = site.following.archive;
  if (s3 === undefined || s3.metadataService !== undefined)
    throw new UserError(
      `the servers of cluster ${prefix} use their machines' role in the cloud to reach the bucket, and have no S3 keys to replace. To use keys instead, take metadataService out, and deploy with the keys`,
    );
  const containers = await expectAllRunning(live, 'keys');
  const servers = await Promise.all(
    containers.map(async (container) => ({ container, delay: await delayOf(container, docker) })),
  );
  const archive = { ...site.following.archive, s3: { ...s3, ...keys } };
  await listArchive({ archive, prefix, server: cluster.server, end: noCancellation.end }).catch((error: unknown) => {
    if (!isRefusal(error)) throw error;
    throw new UserError(
      `the servers keep their S3 keys, because the archive could not be read with the new keys from the environment or .env: ${error.message}. Once that is fixed, run this again`,
    );
  });
  const following = { ...site.following, archive };
  // first, because `start` and `promote` send the servers what the record has
  await writeSite(prefix, docker, { ...site, following });
  await report.step('the servers get the S3 keys', async () => {
    await Promise.all(servers.map(async ({ container, delay }) => sendSource(container, { following, delay }, docker)));
    await Promise.all(containers.map(async (container) => expectReading(container, docker, report)));
  });
}

/** The one in force, which a promotion may have ended. @throws UserError if sendSource() would resume its replay */
async function delayOf(container: string, docker: Docker): Promise<number> {
  const facts = readFollowFacts(await runStep(container, ['follow', 'status'], docker));
  if (facts === undefined) throw new UserError(`${container} follows no archive; run ${commandName('start')}`);
  if (facts.paused === undefined) return facts.delay;
  throw new UserError(
    `nothing was changed: the replay of ${container} is paused, and new keys would resume it; ${commandName('status')} tells how to go on`,
  );
}

/** The trial has used one machine, and a store may admit keys only from some. */
async function expectReading(container: string, docker: Docker, report: Report): Promise<void> {
  const { code, problem = '', replayed } = (await pollSource(container, 'poll', docker)) ?? {};
  if (code === 'store-unread')
    throw new UserError(
      `${container} has the new keys, but ${problem}; fix that, or go back to the former keys: put them into the environment or .env, and run this again`,
    );
  if (replayed === undefined)
    report.note(
      `warning: ${container} has the new keys, but serves no reads, so it has not tried them; see ${commandName('status')}`,
    );
}
