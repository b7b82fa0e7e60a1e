/** The order of the journey. */
import { restoreCopy, restoreDatabase } from './backups.js';
import { edit, firstDeploy, minorRelease, refusals, teardown, upgrade } from './deploys.js';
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

export const steps: readonly Step[] = [
  ...[firstDeploy, upgrade, looking, logins, statements, differential, refusals, edit, minorRelease],
  // before the repairs, the restores and the second site, which must then get the new secrets
  ...[rotateKey, rotatePassword, rotateTls],
  ...[switchover, drill, maintain, start, reinit],
  ...[abandonImport, restoreDatabase, restoreCopy, recover],
  ...[standby, promote, follow, teardown],
];
