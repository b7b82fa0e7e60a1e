/** Keeps `recover` from making a standby cluster or a demoted one writable (safety.md R46). Read-only. */
import { commandName } from '../../../base/commands.mjs';
import type { Live } from '../../access/open.js';
import { readSiteIfKnown } from '../../access/site.js';
import { isRefusal, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { askArchives } from '../backups/archive-record.js';
import { readDemotion } from '../backups/store-files.js';

function refusal(prefix: string, state: string): UserError {
  return new UserError(
    `nothing was changed: cluster ${prefix} is ${state}, and only ${commandName('promote')} changes that`,
  );
}

/** @throws UserError */
export async function refusePassiveSite({ prefix, docker }: Live): Promise<void> {
  const { following, demotion } = await readSiteIfKnown(prefix, docker);
  if (following !== undefined) throw refusal(prefix, `a standby of cluster ${following.source}`);
  if (demotion !== undefined) throw refusal(prefix, `demoted in favour of cluster ${demotion.target}`);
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
