/** The order of the two journeys. */
import { restoreCopy, restoreDatabase } from './backups.js';
import { edit, firstDeploy, minorRelease, refusals, teardownAt, upgrade } from './deploys.js';
import { differential } from './differential.js';
import { abandonImport } from './import.js';
import { drill, maintain, switchover } from './leadership.js';
import { logins } from './logins.js';
import { looking } from './looking.js';
import { recover, reinit, start } from './repairs.js';
import { rotateKey, rotatePassword, rotateTls } from './secrets.js';
import { follow, promote, standby } from './sites.js';
import { statements } from './statements.js';
import type { Step } from './step.js';

const rotations = [rotateKey, rotatePassword, rotateTls];

export const steps: readonly Step[] = [
  ...[firstDeploy, upgrade, looking, logins, statements, differential, refusals, edit, minorRelease],
  // before the repairs and the restores, which must then get the new secrets
  ...rotations,
  ...[switchover, drill, maintain, start, reinit],
  ...[abandonImport, restoreDatabase, restoreCopy, recover, teardownAt('serving')],
];

/** A release suite takes these, because `.ci/run` would not end in time with them on a slow machine. */
export const stepsToSecondSite: readonly Step[] = [
  ...[firstDeploy, upgrade, ...rotations],
  ...[standby, promote, follow, teardownAt('moved')],
];
