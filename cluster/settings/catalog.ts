/** The settings `roles` and `databases`. Pure. */
import * as z from 'zod';
import { isInEveryImage, localePattern } from '../locales.js';
import { defaultVersion } from '../postgres-version.js';
import { allowFromSetting } from './allow-from.js';
import { flag, numberBetween, objectLike, postgresSettingMistake } from './types.js';

/** PostgreSQL would cut a longer name short. */
export const longestName = 63;

/** Why PostgreSQL does not take `name` as it is; undefined if it does. */
export function nameMistake(name: string): string | undefined {
  if (name === '') return 'the name is empty; choose one such as shop';
  if (/[\0\p{Surrogate}]/u.test(name)) return 'the name has a NUL or half a surrogate pair; remove that character';
  const bytes = Buffer.byteLength(name);
  if (bytes <= longestName) return undefined;
  return `the name has ${bytes} bytes, and PostgreSQL keeps ${longestName}; choose a shorter one`;
}

/** The superuser, and the roles with which the cluster's own programs work. */
export function isClusterRole(name: string): boolean {
  return name === 'postgres' || name.startsWith('pgraft_');
}

function reservedRole(name: string): string | undefined {
  if (name === 'app') return 'the cluster manages role app; remove it here. It can still be an owner, or in memberOf';
  if (isClusterRole(name))
    return 'postgres and the names that begin with pgraft_ belong to the cluster; choose another name';
  if (name === 'public' || name === 'none' || name.startsWith('pg_'))
    return 'PostgreSQL reserves public, none and the names that begin with pg_; choose another name';
  return undefined;
}

function passwordMistake(role: unknown): string | undefined {
  if (!isPlainObject(role) || !('password' in role)) return undefined;
  return 'passwords are generated, so that none is in the code or the state; remove it, and see url --role';
}

function reservedDatabase(name: string): string | undefined {
  if (name === 'app')
    return 'the cluster manages database app; remove it here. It can still be in readOnly or readWrite';
  if (!['postgres', 'template0', 'template1'].includes(name)) return undefined;
  return 'postgres, template0 and template1 belong to the cluster; choose another name';
}

/** An object of values by name. z.record() would drop the name `__proto__`. */
function byName<S extends z.ZodType>(
  example: string,
  schema: S,
  mistakeOf: (name: string, value: unknown) => string | undefined,
) {
  return z.unknown().transform((given, context): Readonly<Record<string, z.output<S>>> => {
    const report = (message: string, path: PropertyKey[] = []) => {
      context.addIssue({ code: 'custom', message, path });
      return [];
    };
    if (!isPlainObject(given)) {
      const isObject = Object.prototype.toString.call(given) === '[object Object]';
      report(
        `not a plain object of names; write ${example}${isObject ? ", and in code the name __proto__ as ['__proto__']" : ''}`,
      );
      return z.NEVER;
    }
    const entries = Object.entries(given).flatMap(([name, value]) => {
      const mistake = mistakeOf(name, value);
      if (mistake !== undefined) return report(mistake, [name]);
      const result = schema.safeParse(value);
      if (result.success) return [[name, result.data] as const];
      return result.error.issues.flatMap(({ message, path }) => report(message, [name, ...path]));
    });
    return Object.fromEntries(entries);
  });
}

function isPlainObject(value: unknown): value is object {
  if (typeof value !== 'object' || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

const name = z.string({ error: 'not a name; write it as text, such as "shop"' }).superRefine((text, context) => {
  const message = nameMistake(text);
  if (message !== undefined) context.addIssue({ code: 'custom', message });
});

const names = (example: string) =>
  z
    .array(name, { error: `not a list of names; write ["${example}"]` })
    .meta({ title: 'readonly string[]' })
    .optional();

function roleSettingMistake(setting: string, value: unknown): string | undefined {
  return postgresSettingMistake(setting, value, ['synchronous_commit']);
}

/** The interface `PgraftRole` is generated from it. */
export const roleSettings = objectLike('{}, or {"readOnly": ["shop"]}', {
  readOnly: names('shop').describe(
    'Databases whose tables, views and sequences it may read, future ones too: declared ones, or `app`',
  ),
  readWrite: names('shop').describe(
    'Databases that it may read, and whose rows it may insert, update and delete, without owning anything: declared ones, or `app`',
  ),
  memberOf: names('pg_monitor').describe(
    "Roles whose rights it has: declared ones, `app`, `pgraft_admin`, or PostgreSQL's own such as `pg_monitor`",
  ),
  inherit: flag.optional().meta({
    description: '`false` is `NOINHERIT`: it has the rights of the roles in `memberOf` only after `SET ROLE`',
    propDefault: 'true',
  }),
  login: flag.optional().meta({ description: '`false` makes a group, which gets no password', propDefault: 'true' }),
  loginFor: name
    .optional()
    .describe(
      'A declared role that it stands in for, as a second login with the same rights, settings and limits. Only `login` can be given beside it',
    ),
  clientCertificate: flag.optional().meta({
    description: 'It logs in only by a client certificate, and not through the pools. Needs `tls`',
    propDefault: 'false',
  }),
  allowFrom: allowFromSetting.meta({
    title: 'readonly string[]',
    description: "Addresses and CIDR ranges from which it may log in, in place of the cluster's `allowFrom`",
    propDefault: "the cluster's",
  }),
  connectionLimit: numberBetween(0, 2 ** 31 - 1, 'its connections to each server')
    .optional()
    .meta({ description: 'The most connections that it may have to each server', propDefault: 'no limit' }),
  createDatabase: flag.optional().meta({ description: 'It may create databases', propDefault: 'false' }),
  createRole: flag.optional().meta({
    description: 'It may create roles, and change, grant and drop those that it has created and that are not declared',
    propDefault: 'false',
  }),
  replication: flag.optional().meta({
    description:
      'It may stream changes from every declared database. PostgreSQL also lets such a role copy all data of the cluster',
    propDefault: 'false',
  }),
  bypassRls: flag.optional().meta({
    description: 'It has `BYPASSRLS`: no policy of row security limits it, in any database',
    propDefault: 'false',
  }),
  settings: byName('{"statement_timeout": "5s"}', z.coerce.string(), roleSettingMistake).optional().meta({
    title: 'Readonly<Record<string, string | number | boolean>>',
    description: "Settings that its sessions begin with, such as `{ statement_timeout: '5s' }`",
  }),
}).meta({ title: 'PgraftRole', description: 'A role of PostgreSQL, with a generated password' });

/** The interface `PgraftExtension` is generated from it. */
export const extensionSettings = objectLike('"pg_trgm", or {"name": "pg_trgm", "schema": "extensions"}', {
  name: name.describe('As in `CREATE EXTENSION`'),
  schema: name
    .refine((schema) => schema === 'pg_catalog' || !schema.startsWith('pg_'), {
      error: 'PostgreSQL reserves the schemas that begin with pg_; choose another name',
    })
    .refine((schema) => !/["$'\\]/.test(schema), {
      error: `PostgreSQL refuses these characters in the schema of many extensions: " $ ' \\; choose another name`,
    })
    .optional()
    .meta({
      description: 'The schema of its objects, which is created if it is missing. A change moves the extension',
      propDefault: 'it is created in `public` or in the schema that it prescribes, and never moved',
    }),
  version: z
    .string({ error: 'not a version; write it as text, such as "1.6"' })
    .regex(/^(?!.*--)\w([\w.+~-]*\w)?$/, { error: 'not a version; write one such as "1.6"' })
    .optional()
    .meta({
      description: 'A change updates the extension',
      propDefault: 'it is created at its default version, and never updated',
    }),
}).meta({ title: 'PgraftExtension', description: 'An extension with its schema or its version' });

const extensions = z
  .array(
    z.preprocess((given) => (typeof given === 'string' ? { name: given } : given), extensionSettings),
    { error: 'not a list of names; write ["pg_trgm"]' },
  )
  .superRefine((all, context) => {
    for (const [index, one] of all.entries()) {
      const first = all.find((other) => other.name === one.name);
      if (first?.schema === one.schema && first?.version === one.version) continue;
      const message = 'the extension is listed twice, with another schema or version; keep one entry';
      context.addIssue({ code: 'custom', message, path: [index] });
    }
  })
  .transform((all): readonly (string | z.output<typeof extensionSettings>)[] =>
    all.map((one) => (one.schema === undefined && one.version === undefined ? one.name : one)),
  )
  .optional();

const notALocale = 'not a locale for UTF-8; write "C", or a name such as "en_US.UTF-8"';

/** The interface `PgraftDatabase` is generated from it. */
export const databaseSettings = objectLike('{"owner": "shop"}', {
  owner: name.describe('A declared role, or `app`'),
  locale: z.string({ error: notALocale }).regex(localePattern, { error: notALocale }).optional().meta({
    description:
      'How it sorts and classifies text, such as `C` or `en_US.UTF-8`. PostgreSQL cannot change it once the database exists',
    propDefault: 'a new database gets `C.UTF-8`, and an existing one keeps its locale',
  }),
  extensions: extensions.meta({
    title: 'readonly (string | PgraftExtension)[]',
    description: 'Extensions to create in it, with those that they require',
  }),
}).meta({
  title: 'PgraftDatabase',
  description: 'A database that only the roles with a declared right can connect to',
});

export const rolesSettings = byName(
  '{"shop": {}}',
  roleSettings,
  (role, value) => nameMistake(role) ?? reservedRole(role) ?? passwordMistake(value),
).optional();

export const databasesSettings = byName(
  '{"shop": {"owner": "shop"}}',
  databaseSettings,
  (database) => nameMistake(database) ?? reservedDatabase(database),
).optional();

export const dropDatabasesSettings = z
  .array(
    name.refine((database) => reservedDatabase(database) === undefined, {
      error: 'app, postgres, template0 and template1 belong to the cluster, and cannot be dropped; remove it here',
    }),
    { error: 'not a list of names; write ["shop"]' },
  )
  .optional();

export interface CatalogSettings {
  readonly roles?: z.output<typeof rolesSettings>;
  readonly databases?: z.output<typeof databasesSettings>;
  readonly allowFrom?: readonly string[] | undefined;
  readonly dropDatabases?: readonly string[] | undefined;
  readonly packages?: readonly string[];
  /** @default 17 */
  readonly postgresVersion?: number;
}

/** Those of PostgreSQL 17 that can have members. */
const predefinedRoles = [
  'pg_checkpoint',
  'pg_create_subscription',
  'pg_execute_server_program',
  'pg_maintain',
  'pg_monitor',
  'pg_read_all_data',
  'pg_read_all_settings',
  'pg_read_all_stats',
  'pg_read_server_files',
  'pg_signal_backend',
  'pg_stat_scan_tables',
  'pg_use_reserved_connections',
  'pg_write_all_data',
  'pg_write_server_files',
];

export interface ReferenceMistake {
  readonly path: readonly [keyof CatalogSettings, ...string[]];
  readonly value: unknown;
  readonly cause: string;
}

/** Names that lead nowhere, or in a circle. Each setting is already valid on its own. */
export function referenceMistakes({
  roles = {},
  databases = {},
  dropDatabases = [],
  packages = [],
  postgresVersion = defaultVersion,
}: CatalogSettings): ReferenceMistake[] {
  const isRole = (role: string) => role === 'app' || Object.hasOwn(roles, role);
  const predefined = [...predefinedRoles, ...(postgresVersion >= 18 ? ['pg_signal_autovacuum_worker'] : [])];
  const isGroup = (role: string) => isRole(role) || role === 'pgraft_admin' || predefined.includes(role);
  const groups = new Map(Object.entries(roles).map(([role, { memberOf = [] }]) => [role, memberOf]));
  const ofRoles = Object.entries(roles).flatMap(([role, given]) => {
    const { memberOf = [] } = given;
    const about = (field: string, value: unknown, cause: string) =>
      ({ path: ['roles', role, field], value, cause }) as const;
    const noGroup =
      'no such role; declare it in roles, or choose app, pgraft_admin or a predefined one like pg_monitor';
    return [
      ...(['readOnly', 'readWrite'] as const).flatMap((field) =>
        (given[field] ?? [])
          .filter((database) => database !== 'app' && !Object.hasOwn(databases, database))
          .map((database) => about(field, database, 'no such database; declare it in databases, or choose app')),
      ),
      ...memberOf.filter((group) => !isGroup(group)).map((group) => about('memberOf', group, noGroup)),
      ...(groupsOf(role, groups).has(role)
        ? [about('memberOf', memberOf, 'the role would be a member of itself; remove a membership of that circle')]
        : []),
    ];
  });
  const cause = 'no such role; declare it in roles, or choose app';
  const ofDatabases = Object.entries(databases)
    .filter(([, { owner }]) => !isRole(owner))
    .map(([database, { owner }]) => ({ path: ['databases', database, 'owner'], value: owner, cause }) as const);
  const lacking = 'the servers have only C, C.UTF-8 and en_US.UTF-8; add locales-all to packages';
  const ofLocales = Object.entries(databases)
    .filter(([, { locale }]) => locale !== undefined && !isInEveryImage(locale) && !packages.includes('locales-all'))
    .map(
      ([database, { locale }]) => ({ path: ['databases', database, 'locale'], value: locale, cause: lacking }) as const,
    );
  const both = 'it is also in databases; delete it there to drop it, or here to keep it';
  const ofDrops = dropDatabases
    .filter((database) => Object.hasOwn(databases, database))
    .map((database) => ({ path: ['dropDatabases'], value: database, cause: both }) as const);
  return [...ofRoles, ...ofDatabases, ...ofLocales, ...ofDrops, ...secondLoginMistakes({ roles, databases })];
}

/** A role with `loginFor` works as the role that it stands in for, so it can have nothing of its own. */
function secondLoginMistakes({ roles = {}, databases = {} }: CatalogSettings): ReferenceMistake[] {
  const firstOf = (role: string) => (Object.hasOwn(roles, role) ? roles[role]?.loginFor : undefined);
  const named = (path: ReferenceMistake['path'], role: string): ReferenceMistake[] => {
    const first = firstOf(role);
    if (first === undefined) return [];
    return [{ path, value: role, cause: `that role is only a login for ${JSON.stringify(first)}; name that one` }];
  };
  const ofRoles = Object.entries(roles).flatMap(([role, given]): ReferenceMistake[] => {
    const { loginFor, memberOf = [] } = given;
    if (loginFor === undefined) return memberOf.flatMap((group) => named(['roles', role, 'memberOf'], group));
    const path = ['roles', role, 'loginFor'] as const;
    if (loginFor === role || !Object.hasOwn(roles, loginFor))
      return [{ path, value: loginFor, cause: 'not another declared role; name one that is in roles' }];
    const cause = `a role with loginFor takes that from ${JSON.stringify(loginFor)}; declare it there`;
    return [
      ...named(path, loginFor),
      ...Object.entries<unknown>(given)
        .filter(([field, value]) => value !== undefined && field !== 'loginFor' && field !== 'login')
        .map(([field, value]) => ({ path: ['roles', role, field], value, cause }) as const),
    ];
  });
  const ofOwners = Object.entries(databases).flatMap(([name, { owner }]) => named(['databases', name, 'owner'], owner));
  return [...ofRoles, ...ofOwners];
}

/** The roles that `role` is a member of, directly or not. */
export function groupsOf(role: string, direct: ReadonlyMap<string, readonly string[]>): Set<string> {
  const reached = new Set(direct.get(role));
  // the loop also visits what it adds
  for (const group of reached) for (const next of direct.get(group) ?? []) reached.add(next);
  return reached;
}
