/** What a team may do between two deploys: edit the declaration, and work by hand. */
import type { Picker } from '../../../support/lots.js';
import { actor, bare, hasDeclared, mayConnect, reach, type Cluster, type Database, type Role } from './page.js';
import { asRole, query } from './server.js';

export interface Turn {
  readonly cluster: Cluster;
  readonly pick: Picker;
  /** A new number at each call. */
  readonly next: () => number;
}

/** @returns what it did, or undefined if there is nothing that it could do now */
type Move = (turn: Turn) => string | undefined | Promise<string | undefined>;

const predefined = ['pgraft_admin', 'pg_read_all_data', 'pg_write_all_data', 'pg_execute_server_program', 'pg_monitor'];
const groups = {
  bosses: 'superuser',
  personnel: 'createrole',
  streams: 'replication',
  auditors: 'bypassrls',
  friends: 'nologin',
};
const ranks = { predefined: 0, group: 100, app: 200, own: 300, bystander: 2_000_000, superuser: 3_000_000 };
const mostRoles = 8;
const mostTables = 3;
/** So few that a name comes back after a drop or a rename. */
const databaseNames = ['shop', 'crm', 'Old shop', 'wiki'];

function roleOf(name: string, kind: Role['kind'], place: number, login = false): Role {
  return { name, kind, rank: ranks[kind] + place, exists: kind !== 'own', given: { ...bare(), login }, grants: [] };
}

function databaseOf(name: string, owner: Role, exists: boolean): Database {
  return { name, owner, exists, isOpen: true, isToDrop: false, kept: [], tables: [] };
}

export async function firstCluster(): Promise<Cluster> {
  await query(
    [...Object.entries(groups), ['visitor', 'login']].map(([name, how]) => `create role ${name} ${how}`).join(';'),
  );
  const app = roleOf('app', 'app', 0, true);
  const roles = [
    ...predefined.map((name) => roleOf(name, 'predefined', 0)),
    ...Object.keys(groups).map((name, place) => roleOf(name, 'group', place)),
    app,
    roleOf('visitor', 'bystander', 0, true),
    roleOf('postgres', 'superuser', 0),
  ];
  return { roles, databases: [databaseOf('app', app, true)] };
}

const one = <T>(pick: Picker, values: readonly T[]) => (values.length === 0 ? undefined : pick(values));
const toggled = <T>(list: readonly T[], value: T) =>
  list.includes(value) ? list.filter((other) => other !== value) : [...list, value];
const ofKind = ({ roles }: Cluster, ...kinds: Role['kind'][]) => roles.filter(({ kind }) => kinds.includes(kind));
const declared = ({ roles }: Cluster) => roles.filter(({ line }) => line !== undefined);
/** Those that a line may name. */
const nameable = (cluster: Cluster) => declared(cluster).filter(({ line }) => line?.loginFor === undefined);
const owners = (cluster: Cluster) => [...nameable(cluster), ...ofKind(cluster, 'app')];

function isNamed(role: Role, { roles, databases }: Cluster): boolean {
  return (
    databases.some(({ line }) => line?.owner === role) ||
    roles.some(({ line }) => line?.loginFor === role || line?.memberOf.includes(role))
  );
}

function newRole({ cluster, pick, next }: Turn): Role | undefined {
  if (ofKind(cluster, 'own').length >= mostRoles) return undefined;
  const number = next();
  const role = roleOf(`role${number}`, 'own', pick([0, 1, 2]) * 100_000 + number, true);
  cluster.roles.push(role);
  return role;
}

export function freeDatabaseName({ cluster, pick }: Turn): string | undefined {
  const free = databaseNames.filter((name) => !cluster.databases.some((database) => database.name === name));
  return one(pick, free);
}

function newDatabase(turn: Turn, owner: Role, exists: boolean): Database | undefined {
  const name = freeDatabaseName(turn);
  // one name stays free for a rename
  if (name === undefined || turn.cluster.databases.length >= databaseNames.length) return undefined;
  const database = databaseOf(name, owner, exists);
  turn.cluster.databases.push(database);
  return database;
}

const ofLine =
  (edit: (line: NonNullable<Role['line']>, role: Role, turn: Turn) => string | undefined): Move =>
  (turn) => {
    const role = one(turn.pick, nameable(turn.cluster));
    const what = role?.line && edit(role.line, role, turn);
    return what && `${role.name}: ${what}`;
  };

const toggleAccess = (field: 'readOnly' | 'readWrite') =>
  ofLine((line, _, { cluster, pick }) => {
    const database = pick(cluster.databases.filter((other) => other.line !== undefined || other.name === 'app'));
    line[field] = toggled(line[field], database);
    return `${field} ${database.name}`;
  });

const toggleGroup = (groupsOf: (cluster: Cluster) => Role[]) =>
  ofLine((line, role, { cluster, pick }) => {
    const lower = groupsOf(cluster).filter(({ rank }) => rank < role.rank);
    const group = pick([true, false]) ? (one(pick, line.memberOf) ?? pick(lower)) : pick(lower);
    line.memberOf = toggled(line.memberOf, group);
    line.worksAs = line.memberOf.includes(group) && group.kind !== 'predefined' ? pick([group, undefined]) : undefined;
    return `memberOf ${group.name}`;
  });

export const declareRole: Move = (turn) => {
  const undeclared = ofKind(turn.cluster, 'own').filter(({ line }) => line === undefined);
  const role = (turn.pick([true, false]) ? one(turn.pick, undeclared) : undefined) ?? newRole(turn);
  if (role === undefined) return undefined;
  role.line = { ...bare(), login: turn.pick([true, true, true, false]) };
  return `declare ${role.name}`;
};

export const declareDatabase: Move = (turn) => {
  const { cluster, pick } = turn;
  const owner = pick(owners(cluster));
  const present = cluster.databases.filter(({ name, isToDrop }) => name !== 'app' && !isToDrop);
  const database = (pick([true, false]) ? one(pick, present) : undefined) ?? newDatabase(turn, owner, false);
  if (database === undefined) return undefined;
  database.line = { owner, extensionSchema: pick([undefined, undefined, 'public', 'extensions']) };
  return `declare database ${database.name} of ${owner.name}`;
};

/** One that is listed twice is drawn twice as often. */
export const edits: readonly Move[] = [
  declareRole,
  declareRole,
  declareDatabase,
  declareDatabase,
  toggleAccess('readOnly'),
  toggleAccess('readOnly'),
  toggleAccess('readWrite'),
  toggleAccess('readWrite'),
  toggleGroup(owners),
  toggleGroup(owners),
  toggleGroup(owners),
  toggleGroup((cluster) => ofKind(cluster, 'predefined')),
  ofLine((line, _, { pick }) => `login ${String((line.login = !line.login || pick([true, false])))}`),
  ofLine((line, _, { pick }) => `replication ${String((line.replication = !line.replication && pick([true, false])))}`),
  ofLine((line, _, { pick }) => `no connections ${String((line.isFull = !line.isFull && pick([true, false, false])))}`),
  ofLine((line, role, { cluster, pick }) => {
    const database = one(
      pick,
      cluster.databases.filter(({ line: its }) => its && line.memberOf.includes(its.owner)),
    );
    if (database === undefined) return undefined;
    role.line = { ...bare(), [pick(['readOnly', 'readWrite'])]: [database] };
    return `demoted in ${database.name}`;
  }),
  ({ cluster, pick }) => {
    const role = one(
      pick,
      declared(cluster).filter((other) => !isNamed(other, cluster)),
    );
    if (role === undefined || declared(cluster).length === 1) return undefined;
    const first = pick([true, false])
      ? one(
          pick,
          nameable(cluster).filter(({ rank }) => rank < role.rank),
        )
      : undefined;
    role.line = first && { ...bare(), loginFor: first };
    return first ? `${role.name}: loginFor ${first.name}` : `delete the line of ${role.name}`;
  },
  ({ cluster, pick }) => {
    const database = one(
      pick,
      cluster.databases.filter(({ line, isOpen }) => line !== undefined && !isOpen),
    );
    if (database === undefined || pick([true, false])) return undefined;
    Object.assign(database, { line: undefined, isToDrop: pick([true, true, false]) });
    for (const { line } of cluster.roles)
      for (const field of ['readOnly', 'readWrite'] as const)
        if (line !== undefined) line[field] = line[field].filter((other) => other !== database);
    return `${database.isToDrop ? 'drop' : 'delete the line of'} database ${database.name}`;
  },
];

async function ran(text: string, database?: string): Promise<string> {
  await query(text, { database });
  return text;
}

export const createTable: Move = async ({ cluster, pick, next }) => {
  const database = pick(cluster.databases.filter(({ exists }) => exists));
  const creators = cluster.roles.filter(
    (role) => role.exists && mayConnect(role, database) && reach(actor(role), 'inherit').includes(database.owner),
  );
  const creator = pick([...creators, ...creators, ...ofKind(cluster, 'superuser')]);
  const name = `t${next()}`;
  const schema = pick(['public', `of_${name}`]);
  const text = `${schema === 'public' ? '' : `create schema ${schema}; `}create table ${schema}.${name} (id serial)`;
  await asRole(creator.name, database.name, text);
  const hasWriter = hasDeclared('readWrite', database, cluster);
  const isRead = hasWriter || hasDeclared('readOnly', database, cluster);
  const isWritten = hasWriter && creator.kind !== 'superuser';
  database.tables.push({ name, schema, owner: actor(creator), isRead, isWritten });
  const oldest = database.tables.length > mostTables ? database.tables.shift() : undefined;
  if (oldest !== undefined) {
    const what = oldest.schema === 'public' ? `table public.${oldest.name}` : `schema ${oldest.schema} cascade`;
    await ran(`drop ${what}`, database.name);
  }
  return `${creator.name} in ${database.name}: ${text}`;
};

const grantByHand: Move = async ({ cluster, pick }) => {
  const role = pick(ofKind(cluster, 'group', 'app', 'own', 'bystander').filter(({ exists }) => exists));
  const present = pick([true, false]) ? one(pick, role.grants)?.group : undefined;
  const group = present ?? pick(cluster.roles.filter(({ exists, rank }) => exists && rank < role.rank));
  role.grants = role.grants.filter((grant) => grant.group !== group);
  if (present !== undefined) return ran(`revoke ${group.name} from ${role.name}`);
  const [inherit, set, admin] = [pick([true, true, false]), pick([true, true, false]), pick([true, false, false])];
  role.grants.push({ group, inherit, set });
  return ran(`grant ${group.name} to ${role.name} with inherit ${inherit}, set ${set}, admin ${admin}`);
};

export const byHand: readonly Move[] = [
  grantByHand,
  grantByHand,
  grantByHand,
  async (turn) => {
    const role = newRole(turn);
    if (role === undefined) return undefined;
    role.exists = true;
    return ran(`create role ${role.name} login`);
  },
  async (turn) => {
    const owner = turn.pick(ofKind(turn.cluster, 'app', 'own').filter(({ exists }) => exists));
    const database = newDatabase(turn, owner, true);
    return database && ran(`create database "${database.name}" owner ${owner.name}`);
  },
  // makes room for a new role
  async ({ cluster, pick }) => {
    const [superuser] = ofKind(cluster, 'superuser');
    const unused = ofKind(cluster, 'own').filter(
      (role) => role.exists && role.line === undefined && !cluster.databases.some(({ owner }) => owner === role),
    );
    const role = one(pick, unused);
    if (role === undefined || superuser === undefined || ofKind(cluster, 'own').length < mostRoles - 1)
      return undefined;
    for (const { name, tables } of cluster.databases) {
      await ran(`reassign owned by ${role.name} to postgres; drop owned by ${role.name}`, name);
      for (const table of tables) if (table.owner === role) table.owner = superuser;
    }
    cluster.roles = cluster.roles.filter((other) => other !== role);
    for (const other of cluster.roles) other.grants = other.grants.filter(({ group }) => group !== role);
    return ran(`drop role ${role.name}`);
  },
];

/** The deploy that follows reverts it, so it has to come after the edits. */
export const tamper: Move = async ({ cluster, pick }) => {
  const role = one(
    pick,
    declared(cluster).filter(({ exists }) => exists),
  );
  const change = pick(['superuser', 'createrole', 'bypassrls', 'replication', 'nologin', 'noinherit', 'password null']);
  return role && ran(`alter role ${role.name} ${change}`);
};
