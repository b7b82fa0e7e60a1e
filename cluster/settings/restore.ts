/** The prop `restoreFrom`: the backup that a cluster without data begins with. Pure. */
import { z } from 'zod';
import { flag, objectLike } from './types.js';

const text = (what: string) => z.string({ error: `not text; write ${what}` }).min(1, { error: `empty; write ${what}` });

export const restoreRequest = objectLike("{ to: 'latest' }", {
  /** As the option --to of npm run restore. */
  to: text("latest, a time, a backup's name or that of a restore point").default('latest'),
  /** @default - the one in use at that time, otherwise the newest */
  archive: text('the name of an archive in backups.json').optional(),
  allowPartial: flag.default(false),
  /** `to` names a restore point, even if it looks like a time. */
  restorePoint: flag.default(false),
});

export type RestoreRequest = Readonly<z.output<typeof restoreRequest>>;
