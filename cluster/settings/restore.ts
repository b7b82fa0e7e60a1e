/** The prop `restoreFrom`: the backup that a cluster without data begins with. Pure. */
import * as z from 'zod';
import { flag, objectLike } from './types.js';

const text = (what: string) => z.string({ error: `not text; write ${what}` }).min(1, { error: `empty; write ${what}` });

export const restoreRequest = objectLike("{ to: 'latest' }", {
  to: text("latest, a time, a backup's name or that of a restore point")
    .default('latest')
    .describe('`latest`, a time, the name of a backup, or that of a restore point. Give a time its zone'),
  archive: text('the name of an archive').optional().meta({
    description: 'The name of an archive',
    propDefault: 'the one in use at that time, otherwise the last of its line',
  }),
  allowPartial: flag
    .default(false)
    .describe('If WAL is missing or damaged, restore what precedes it instead of failing'),
  restorePoint: flag.default(false).describe('`to` names a restore point, even if it looks like a time'),
}).meta({
  title: 'PgraftRestore',
  description:
    'A backup of the cluster itself. Its key is unsealed with PGRAFT_AGE_KEY or PGRAFT_AGE_KEY_FILE, or read from `.pgraft/<prefix>/backups.json`',
});

export type RestoreRequest = Readonly<z.output<typeof restoreRequest>>;
