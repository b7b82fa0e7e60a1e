/** Keeps `recover` from making a standby cluster or a demoted one writable (safety.md R46). Read-only. */
import { commandName } from '../../../base/commands.mjs';
import { answeringObjects } from '../../access/docker.js';
import { askState } from '../../access/node-state.js';
import type { Live } from '../../access/open.js';
import { readSiteIfKnown } from '../../access/site.js';
import { isRefusal, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { afterFence, fenceMeaning } from '../../status/standby.js';
import { askArchives } from '../backups/archive-record.js';
import { readDemotion } from '../backups/store-files.js';
import { findFenced } from './fence.js';

function refusal(prefix: string, state: string): UserError {
  return new UserError(
    `nothing was changed: cluster ${prefix} is ${state}, and only ${commandName('promote')} changes that; see ${commandName('status')}`,
  );
}

/** @throws UserError */
export async function refusePassiveSite(live: Live): Promise<void> {
  const { prefix, docker } = live;
  const { following, promotion, demotion, fenced } = await readSiteIfKnown(prefix, docker);
  // such a group has no primary if its first server is lost
  const hasFormed = promotion?.stage === 'accepted' && promotion.donor !== undefined && (await haveAllJoined(live));
  if (following !== undefined && !hasFormed) throw refusal(prefix, `a standby of cluster ${following.source}`);
  if (demotion !== undefined) throw refusal(prefix, `demoted in favour of cluster ${demotion.target}`);
  // only the records have the marks of stopped servers. Of those that run, one is enough: it may be all that is left
  const [marked] = fenced === undefined ? (await findFenced(live)).fenced : [`cluster ${prefix}`];
  if (marked !== undefined)
    throw new UserError(`nothing was changed: ${marked} is fenced (${fenceMeaning}); ${afterFence}`);
}

/** Those that still follow could form a second group. */
async function haveAllJoined({ prefix, docker }: Live): Promise<boolean> {
  const { containers } = await answeringObjects(prefix, docker);
  const answers = await Promise.all(containers.map(async ({ container }) => askState(docker, container)));
  return answers.every((answer) => answer.asked && answer.state.follow === undefined);
}

/** A server that was silent at the demotion has neither the mark nor the record, but its archive has a mark. @throws UserError */
export async function refuseDemotedArchive({ prefix, docker }: Live, container: string, report: Report): Promise<void> {
  const [archive] = (await askArchives({ prefix, docker, containers: [container] })).used;
  if (archive?.s3 === undefined) return;
  const target = await readDemotion(archive, { container, docker }).catch((error: unknown) => {
    if (!isRefusal(error)) throw error;
    report.note(`warning: whether a standby cluster has taken over is not known: ${error.message}`);
  });
  if (target !== undefined) throw refusal(prefix, `demoted in favour of cluster ${target}`);
}
