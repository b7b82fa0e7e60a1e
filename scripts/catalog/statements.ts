/** The SQL that makes and changes roles and databases. A password reaches it only as a verifier. Pure. */
import { connectGroup, maySetRole, readGroup, writeGroup } from '../../cluster/catalog.js';
import { sessionSettings } from '../../cluster/session-settings.js';
import { escapeIdentifier as quoted, escapeLiteral as literal } from '../access/sql.js';
import type { DatabaseChange, RoleChange } from './changes.js';
import type { Attributes } from './existing.js';
import { extensionSql } from './extension-sql.js';
import { localeOptions } from './locales.js';
import { elementsOf } from './setting-values.js';
import { sharingSteps } from './sharing-sql.js';

const listed = (names: readonly string[]) => names.map(quoted).join(', ');

const keywords = {
  login: 'LOGIN',
  createDatabase: 'CREATEDB',
  replication: 'REPLICATION',
  inherit: 'INHERIT',
  superuser: 'SUPERUSER',
  createRole: 'CREATEROLE',
  bypassRls: 'BYPASSRLS',
} as const;

/** As CREATE ROLE and ALTER ROLE take them. */
export function attributeWords({ connectionLimit, ...flags }: Partial<Attributes>): string {
  return [
    ...Object.entries(flags).map(([key, isOn]) => `${isOn ? '' : 'NO'}${keywords[key as keyof typeof keywords]}`),
    ...(connectionLimit === undefined ? [] : [`CONNECTION LIMIT ${connectionLimit}`]),
  ].join(' ');
}

export function passwordSql(role: string, verifier: string): string {
  return `alter role ${quoted(role)} password ${literal(verifier)}`;
}

/** @param newVerifier makes a password for a role */
export function roleSql(change: RoleChange, newVerifier: (role: string) => string): string {
  const role = quoted(change.role);
  switch (change.kind) {
    case 'create-group':
      return `create role ${role}`;
    case 'create-role': {
      const password = change.attributes.login ? ` password ${literal(newVerifier(change.role))}` : '';
      return `create role ${role} ${attributeWords(change.attributes)}${password}`;
    }
    case 'alter-role':
      return `alter role ${role} ${attributeWords(change.to)}`;
    case 'set-password':
    case 'change-login':
      return passwordSql(change.role, newVerifier(change.role));
    case 'remove-password':
      return `alter role ${role} password null`;
    case 'grant':
      return `grant ${quoted(change.group)} to ${role} with inherit ${String(change.inherit)}, set ${String(maySetRole(change.group))}`;
    case 'change-inherit':
      return `grant ${quoted(change.group)} to ${role} with inherit ${String(change.inherit)} granted by ${quoted(change.grantor)}`;
    case 'revoke':
      return `revoke ${quoted(change.group)} from ${role} granted by ${quoted(change.grantor)}`;
    case 'set':
    case 'reset': {
      const set = ([name, value]: readonly [string, string]) =>
        `alter role ${role} set ${quoted(name)} = ${elementsOf(name, value).map(literal).join(', ')}`;
      if (change.rewrite !== undefined) return [`alter role ${role} reset all`, ...change.rewrite.map(set)].join(';\n');
      return change.kind === 'set' ? set([change.name, change.to]) : `alter role ${role} reset ${quoted(change.name)}`;
    }
  }
}

/** One transaction. */
export interface Step {
  readonly text: string;
  /** @default postgres */
  readonly database?: string;
  /** As in QueryOptions. */
  readonly searchPath?: string;
}

export function databaseSteps(change: DatabaseChange): Step[] {
  const { database } = change;
  const name = quoted(database);
  switch (change.kind) {
    case 'create-database': {
      const locale = change.locale === undefined ? '' : ` ${localeOptions(change.locale)}`;
      // closed until PUBLIC has lost its rights, which CREATE DATABASE cannot share a transaction with
      return [
        { text: `create database ${name} owner ${quoted(change.owner)}${locale} allow_connections false` },
        { text: restrictionSql(database) },
      ];
    }
    case 'drop-database': {
      const groups = [readGroup(database), writeGroup(database), ...(change.kept ?? [])];
      // the poolers keep sessions open
      return [{ text: `drop database ${name} with (force)` }, { text: groups.map(disbandingSql).join(';\n') }];
    }
    case 'change-owner':
      return [{ text: `alter database ${name} owner to ${quoted(change.to)}` }];
    case 'restrict-database': {
      const { rights, keeping } = change;
      const group = quoted(change.keptGroup);
      // a role that is declared later leaves the group, like every other that is not declared for it
      const kept = [
        `create role ${group}`,
        `grant ${rights.join(', ')} on database ${name} to ${group}`,
        `grant ${group} to ${listed(keeping)} with inherit true, set false`,
      ];
      return [{ text: [restrictionSql(database), ...(keeping.length === 0 ? [] : kept)].join(';\n') }];
    }
    case 'create-extension':
    case 'update-extension':
      // the script of postgis_tiger_geocoder goes back to the session's first path, and expects PostgreSQL's default
      return [{ database, text: extensionSql(change), searchPath: '"$user",public' }];
    case 'move-extension':
    case 'share-extension':
      return [{ database, text: extensionSql(change) }];
    case 'share-tables':
    case 'share-rows':
    case 'close-partitions':
    case 'unshare':
      return sharingSteps(change);
  }
}

function restrictionSql(database: string): string {
  const name = quoted(database);
  return `
    revoke all on database ${name} from public;
    grant connect on database ${name} to ${connectGroup};
    alter database ${name} allow_connections true`;
}

/** Its members must not use a later database of the same name. The group stays while a copy of the database names it. */
function disbandingSql(group: string): string {
  const body = `
    declare one record;
    begin
      drop role if exists ${quoted(group)};
    exception when dependent_objects_still_exist then
      for one in select roleid::regrole, member::regrole, grantor::regrole from pg_auth_members
                  where pg_get_userbyid(roleid) = ${literal(group)} loop
        execute format('revoke %s from %s granted by %s cascade', one.roleid, one.member, one.grantor);
      end loop;
    end`;
  return `do ${literal(body)}`;
}

/**
 * Makes or repairs the role of a pooler or the exporter, and the schema of its functions.
 *
 * It gets the settings of our sessions. Those of a role in one database override all others, and may be ones that only
 * a superuser can send at login. SET takes no empty list: pgraft is loaded anyway, and the companions send
 * local_preload_libraries themselves. An audit records what they change, and not their repeated reads.
 */
export function companionRoleSql(role: `pgraft_${string}`, verifier: string): string {
  const own = { session_preload_libraries: 'pgraft', 'pgaudit.log': 'ddl, role, write' };
  const settings = Object.entries({ ...sessionSettings, ...own })
    .filter(([, value]) => value !== '')
    .map(([name, value]) => `alter role ${role} in database postgres set ${name} = '${value}';`);
  return `
    do $$ begin
      if not exists (select from pg_roles where rolname = '${role}') then create role ${role}; end if;
    end $$;
    alter role ${role} login password '${verifier}';
    grant connect on database postgres to ${role};
    ${settings.join('\n')}
    create schema if not exists ${role}`;
}
