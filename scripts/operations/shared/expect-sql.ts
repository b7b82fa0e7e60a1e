/** The check of every operation that has to ask the servers as the superuser. */
import { commandName } from '../../../base/commands.mjs';
import type { Live } from '../../access/open.js';
import type { Sql } from '../../access/sql.js';
import { UserError } from '../../lib/errors.js';

export function missingPassword(): UserError {
  return new UserError(
    `the superuser password is not known: the secrets are missing from this directory, and no running server has supplied them; run ${commandName('start')}, then run this again`,
  );
}

/** @throws UserError when the password is not known */
export function expectSql({ sql }: Pick<Live, 'sql'>): Sql {
  if (sql === undefined) throw missingPassword();
  return sql;
}
