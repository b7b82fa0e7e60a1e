/** What changes of roles and databases leave to do in open sessions and in the pools. The hook and the review share it. */
import type { Catalog } from '../../cluster/catalog.js';
import { groupsOf } from '../../cluster/settings/catalog.js';
import { escapeLiteral as literal } from '../access/sql.js';
import { membershipsAfter, type Change } from './changes.js';
import type { Existing } from './existing.js';
import type { Client } from './open-sessions.js';
import type { Wanted } from './removed-roles.js';
import type { Query } from './session.js';

/** What the catalog no longer tells once the change is committed. */
export type Task =
  /** A right was taken away, so every server has to answer. */
  | { readonly kind: 'check' }
  /** Its sessions may have SET ROLE to a role that it can no longer become. PostgreSQL does not show which have. */
  | { readonly kind: 'end-sessions'; readonly role: string }
  /** What it has logged in with is void, so its clients of the pools go too. */
  | { readonly kind: 'end-clients'; readonly role: string }
  | { readonly kind: 'renew-pools'; readonly role: string; readonly setting: string };

export function tasksOf(declared: Catalog, existing: Existing, changes: readonly Change[]): Task[] {
  const [before, after] = [groupsBy('set', existing, []), groupsBy('set', existing, changes)];
  // also the undeclared members of a declared group; a superuser among them can still become any role
  const demoted = [...existing.roles.values()].filter(({ name, superuser }) => {
    if (superuser) return declared.roles.some((role) => role.name === name);
    const kept = groupsOf(name, after);
    return [...groupsOf(name, before)].some((one) => !kept.has(one));
  });
  const tasks = changes.flatMap((change): Task[] => {
    if (change.kind === 'set' || change.kind === 'reset')
      return existing.roles.has(change.role) ? [{ kind: 'renew-pools', role: change.role, setting: change.name }] : [];
    if (change.kind === 'change-login' || (change.kind === 'alter-role' && change.to.login === false))
      return [{ kind: 'end-clients', role: change.role }];
    return [];
  });
  return [
    ...(changes.some(mayShutOut) ? [{ kind: 'check' } as const] : []),
    ...demoted.map(({ name }) => ({ kind: 'end-sessions', role: name }) as const),
    ...tasks,
  ];
}

function mayShutOut(change: Change): boolean {
  if (change.kind === 'alter-role') return change.to.replication === false || change.to.connectionLimit === 0;
  if (change.kind === 'change-inherit') return !change.inherit;
  return ['revoke', 'change-owner', 'restrict-database', 'unshare'].includes(change.kind);
}

/** Each role's direct groups after `changes`, as far as the membership has `option`. */
export function groupsBy(
  option: 'set' | 'inherit',
  { roles }: Existing,
  changes: readonly Change[],
): Map<string, string[]> {
  const direct = new Map([...roles].map(([name, { memberships }]) => [name, memberships]));
  for (const change of changes)
    if ('role' in change) direct.set(change.role, membershipsAfter(direct.get(change.role) ?? [], change));
  return new Map(
    [...direct].map(([name, all]) => [
      name,
      all.filter(({ options }) => options.includes(option)).map(({ group }) => group),
    ]),
  );
}

/** The databases that a role may not connect to. Those of `app` are only declared ones. */
export type Closed = ReadonlyMap<string, readonly string[]>;

/** Whether `client` could not log in now, or a task ends it. Only a task ends a role that was not declared. */
export function mustEnd(client: Client, declared: Wanted, closed: Closed, tasks: readonly Task[]): boolean {
  const { role: name, database, isReplication, isPooled = false } = client;
  if (database !== null && closed.get(name)?.includes(database) === true) return true;
  if (declared.removed?.includes(name) === true) return true;
  const role = declared.roles.find((one) => one.name === name);
  if (role && (!role.login || (isReplication ? !role.replication : role.connectionLimit === 0))) return true;
  return tasks.some(
    (task) => (task.kind === 'end-clients' || (task.kind === 'end-sessions' && !isPooled)) && task.role === name,
  );
}

export async function readClosed({ roles, databases }: Catalog, query: Query): Promise<Closed> {
  const rows = await query<{ role: string; databases: string[] }>(
    `select rolname as role, array_agg(datname::text) as databases from pg_roles r, pg_database d
      where (rolname::text = any ($1::text[]) or rolname = 'app' and datname::text = any ($2::text[]))
        and not has_database_privilege(r.oid, d.oid, 'connect')
      group by rolname`,
    { values: [roles.map(({ name }) => name), databases.map(({ name }) => name)] },
  );
  return new Map(rows.map((row) => [row.role, row.databases]));
}

/** Belongs into the transaction of the changes, so that the next deploy finishes an interrupted one. */
export function recordTasksSql(tasks: readonly Task[]): string[] {
  if (tasks.length === 0) return [];
  return [
    'create schema if not exists pgraft_unfinished',
    'create table if not exists pgraft_unfinished.tasks (task json not null)',
    `insert into pgraft_unfinished.tasks select json_array_elements(${literal(JSON.stringify(tasks))})`,
  ];
}

export async function readTasks(query: Query): Promise<Task[]> {
  const table = await query(`select from pg_tables where (schemaname, tablename) = ('pgraft_unfinished', 'tasks')`);
  if (table.length === 0) return [];
  return (await query<{ task: Task }>('table pgraft_unfinished.tasks')).map(({ task }) => task);
}

export async function forgetTasks(query: Query): Promise<void> {
  await query('drop schema pgraft_unfinished cascade');
}
