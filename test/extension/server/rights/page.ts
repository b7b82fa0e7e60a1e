/** What each role can do according to docs/reference/roles.md. It shares no code with the product. Pure. */

/** A role's line. It refers to roles and databases themselves, so that a rename changes only their names. */
export interface RoleLine {
  login: boolean;
  replication: boolean;
  isFull: boolean;
  memberOf: Role[];
  readOnly: Database[];
  readWrite: Database[];
  /** The setting `role`. */
  worksAs?: Role | undefined;
  loginFor?: Role | undefined;
}

export interface Grant {
  readonly group: Role;
  readonly inherit: boolean;
  readonly set: boolean;
}

export interface Role {
  name: string;
  /** It is a member only of roles of a lower rank, so that there is no circle. */
  readonly rank: number;
  /** Only one of the kind `own` is ever declared. */
  readonly kind: 'predefined' | 'group' | 'app' | 'own' | 'bystander' | 'superuser';
  exists: boolean;
  line?: RoleLine | undefined;
  /** What the last deploy that declared it has given it. */
  given: Omit<RoleLine, 'memberOf' | 'loginFor'>;
  grants: Grant[];
}

export interface Table {
  readonly name: string;
  readonly schema: string;
  owner: Role;
  /** The page promises it to the readers, and to the writers. It promises nothing while none is declared. */
  isRead: boolean;
  isWritten: boolean;
}

export interface Database {
  name: string;
  exists: boolean;
  line?: { owner: Role; extensionSchema: string | undefined } | undefined;
  isToDrop: boolean;
  owner: Role;
  /** No deploy has closed it to PUBLIC. */
  isOpen: boolean;
  /** They could log in when it was adopted. */
  kept: Role[];
  tables: Table[];
}

export interface Cluster {
  roles: Role[];
  databases: Database[];
}

export const bare = (): RoleLine => ({
  login: true,
  replication: false,
  isFull: false,
  memberOf: [],
  readOnly: [],
  readWrite: [],
});

const names = (all: readonly { name: string }[]) => all.map(({ name }) => name);

/** The declaration, as a user writes it. */
export function settingsOf({ roles, databases }: Cluster): object {
  const roleOf = (line: RoleLine) =>
    line.loginFor === undefined
      ? {
          login: line.login,
          replication: line.replication,
          memberOf: names(line.memberOf),
          readOnly: names(line.readOnly),
          readWrite: names(line.readWrite),
          ...(line.isFull && { connectionLimit: 0 }),
          ...(line.worksAs && { settings: { role: line.worksAs.name } }),
        }
      : { login: line.login, loginFor: line.loginFor.name };
  const databaseOf = ({ owner, extensionSchema: schema }: NonNullable<Database['line']>) => ({
    owner: owner.name,
    extensions: schema === undefined ? [] : [{ name: 'fuzzystrmatch', schema }],
  });
  return {
    roles: Object.fromEntries(roles.flatMap(({ name, line }) => (line ? [[name, roleOf(line)]] : []))),
    databases: Object.fromEntries(databases.flatMap(({ name, line }) => (line ? [[name, databaseOf(line)]] : []))),
    dropDatabases: names(databases.filter(({ isToDrop }) => isToDrop)),
  };
}

/** "What a deploy changes": what is declared becomes exactly so, and the rest stays. */
export function deploy(cluster: Cluster): void {
  for (const role of cluster.roles) {
    if (role.line === undefined) continue;
    const { login, loginFor } = role.line;
    const first = loginFor?.line;
    const line = first
      ? { ...first, login, memberOf: [loginFor], readOnly: [], readWrite: [], worksAs: first.worksAs ?? loginFor }
      : role.line;
    role.exists = true;
    role.given = { ...line, readOnly: [...line.readOnly], readWrite: [...line.readWrite] };
    role.grants = line.memberOf.map((group) => ({ group, inherit: true, set: true }));
  }
  cluster.databases = cluster.databases.filter(({ isToDrop }) => !isToDrop);
  for (const database of cluster.databases) {
    if (database.line !== undefined) {
      if (database.exists && database.isOpen)
        database.kept = cluster.roles.filter((one) => one.exists && one.given.login);
      Object.assign(database, { exists: true, isOpen: false, owner: database.line.owner });
    }
    database.kept = database.kept.filter(({ line }) => line === undefined);
    for (const table of database.tables) {
      table.isRead ||= hasDeclared('readOnly', database, cluster) || hasDeclared('readWrite', database, cluster);
      table.isWritten ||= hasDeclared('readWrite', database, cluster);
    }
  }
}

export function hasDeclared(field: 'readOnly' | 'readWrite', database: Database, { roles }: Cluster): boolean {
  return roles.some(({ line }) => line?.loginFor === undefined && line?.[field].includes(database));
}

/** The role itself, and those that it reaches by grants with `option`. */
export function reach(role: Role, option: 'inherit' | 'set'): Role[] {
  return [role, ...role.grants.filter((grant) => grant[option]).flatMap(({ group }) => reach(group, option))];
}

/** Whose rights a new session of `role` works with. */
export function actor(role: Role): Role {
  const { worksAs } = role.given;
  return worksAs !== undefined && reach(role, 'set').includes(worksAs) ? worksAs : role;
}

export function mayConnect(role: Role, database: Database): boolean {
  const isLetIn = (one: Role) =>
    one === database.owner ||
    one.given.replication ||
    [...one.given.readOnly, ...one.given.readWrite].includes(database) ||
    database.kept.includes(one);
  return role.given.login && !role.given.isFull && (database.isOpen || reach(role, 'inherit').some(isLetIn));
}

/** Statements, and whether a new session of `role` may run each. Those of which the page says nothing are left out. */
export function promises(role: Role, database: Database, cluster: Cluster): Map<string, boolean> {
  const has = reach(actor(role), 'inherit');
  const isIn = (group: string) => names(has).includes(group);
  const isOwner = has.includes(database.owner);
  const isWriter = has.some(({ given }) => given.readWrite.includes(database));
  const isReader = isWriter || has.some(({ given }) => given.readOnly.includes(database));
  const found: [string, boolean | undefined][] = [
    // DROP DATABASE cannot be rolled back, and makes the same check
    [`comment on database "${database.name}" is 'mine'`, isOwner],
    ['create schema mine', isOwner],
    ['create table public.mine ()', isOwner],
    ['create temporary table mine ()', isOwner || database.isOpen || has.some((one) => database.kept.includes(one))],
    ...cluster.roles
      .filter(({ exists }) => exists)
      .map((other): [string, boolean] => [`set role "${other.name}"`, reach(role, 'set').includes(other)]),
  ];
  const schema = database.line?.extensionSchema;
  const isShared = hasDeclared('readOnly', database, cluster) || hasDeclared('readWrite', database, cluster);
  if (schema !== undefined && (isOwner || (isReader && isShared))) found.push([`select ${schema}.soundex('a')`, true]);
  for (const table of database.tables) {
    const name = `${table.schema}.${table.name}`;
    const owns = has.includes(table.owner);
    const reads = owns || isIn('pg_read_all_data') || (isReader && (table.isRead || undefined));
    const writes = owns || isIn('pg_write_all_data') || (isWriter && (table.isWritten || undefined));
    found.push(
      [`select from ${name}`, reads],
      [`insert into ${name} default values`, writes],
      [`update ${name} set id = 0`, writes],
      [`delete from ${name}`, writes],
      [`truncate ${name}`, owns],
      [`alter table ${name} add mine int`, owns],
      // the schema public belongs to the database's owner
      [`drop table ${name}`, owns || (isOwner && table.schema === 'public')],
    );
  }
  return new Map(found.flatMap(([statement, may]) => (may === undefined ? [] : [[statement, may] as const])));
}
