/** Reads what the checks need to know of the cluster's primary. */
import type { Catalog } from '../../../../cluster/catalog.js';
import { versionInSql } from '../../../../cluster/postgres-version.js';
import { readRows, type Session } from '../../../access/programs.js';
import { escapeLiteral as literal } from '../../../access/sql.js';
import { offersSql, type Offer } from '../../../catalog/installed-extensions.js';
import { lockTableSql, type LockTable } from '../../backups/database/lock-table.js';
import {
  instanceSql,
  librariesSql,
  librarySettingsSql,
  rolesSql,
  textRulesSql,
  type Role,
  type TextRules,
} from './catalog-sql.js';

export interface Primary {
  /** The major version. */
  readonly version: number;
  readonly instance: string;
  /** Of the database that is to get the copy. Null if there is none. */
  readonly text: TextRules | null;
  readonly databases: readonly string[];
  readonly roles: readonly Role[];
  readonly offers: readonly Offer[];
  readonly libraries: readonly string[];
  readonly collations: readonly string[];
  /** The settings that a role can have, in small letters. */
  readonly roleSettings: readonly string[];
  readonly librarySettings: Readonly<Record<string, string>>;
  readonly lockTable: LockTable;
  /** The setting max_wal_size, in bytes. */
  readonly wal: number;
}

/** The primary, with what the last deploy has declared. */
export interface Target extends Primary {
  /** The one that is to get the copy. */
  readonly database: string;
  /** Nothing would be lost if it were dropped. */
  readonly isEmpty: boolean;
  readonly declared: Pick<Catalog, 'roles' | 'databases'>;
  /** Those with a name. A file has only a fingerprint on the servers. */
  readonly packages: readonly string[];
}

export async function readPrimary(primary: Session, database: string): Promise<Primary> {
  const [row] = await readRows<Primary>(
    primary,
    `select ${versionInSql} as version, ${instanceSql} as instance,
            (select ${textRulesSql} from pg_database d where datname = ${literal(database)}) as text,
            array(select datname from pg_database) as databases, ${rolesSql} as roles,
            array(select to_json(o) from (${offersSql}) o) as offers,
            array_remove(${librariesSql}, 'pgraft') as libraries,
            array(select distinct collname from pg_collation where oid < 16384) as collations,
            array(select lower(name) from pg_settings where context in ('user', 'superuser')) || '{role}' as "roleSettings",
            ${librarySettingsSql} as "librarySettings",
            (select to_json(l) from (${lockTableSql}) l) as "lockTable",
            pg_size_bytes(current_setting('max_wal_size')) as wal`,
  );
  if (row === undefined) throw new Error('the primary was not read');
  return row;
}
