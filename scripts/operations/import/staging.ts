/** The database of the cluster in which a copy is built. */
import { readRows, runSql, type Session } from '../../access/programs.js';
import { escapeLiteral as literal } from '../../access/sql.js';
import { localeOptionsSql } from '../backups/database/dump.js';
import { runToEnd } from '../backups/database/load.js';
import { removeLoadLeftovers } from './load/loader.js';
import { stagingName } from './names.js';
import type { Import } from './types.js';

/** It has the encoding and the locale of the declared database, and belongs to the superuser until the swap. */
export async function createStaging({ primary, staging, database }: Import): Promise<void> {
  await runToEnd(
    await primary(),
    `select 'create database ${staging} template template0 allow_connections false ' || ${localeOptionsSql}
       from pg_database where datname = ${literal(database)} \\gexec
     revoke all on database ${staging} from public;
     alter database ${staging} allow_connections true`,
  );
}

export interface Staging {
  /** That of its import. */
  readonly id: string;
  readonly isSubscribed: boolean;
}

/** Those of the imports whose ids begin with `target`. */
export async function readStagings(primary: Session, target: string): Promise<Staging[]> {
  return readRows<Staging>(
    primary,
    `select right(datname, 16) as id, d.oid in (select subdbid from pg_subscription) as "isSubscribed"
       from pg_database d where datname ~ '^${stagingName(target)}[0-9a-f]{8}$'`,
  );
}

/** Once this has returned, no swap that is still on its way can commit. Its subscription must be gone. */
export async function dropStaging(run: Pick<Import, 'id' | 'staging' | 'primary'>): Promise<void> {
  await runSql(await run.primary(), `drop database if exists ${run.staging} with (force)`);
  await removeLoadLeftovers(run);
}
