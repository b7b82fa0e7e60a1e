/** What a cluster declares for the lived-in database `shop`. Pure. */

/** `basic` needs no package. `whole` adds jobs, vectors, an index that PostgreSQL 17 would not create, and more history. */
export type Part = 'basic' | 'whole';

/** Runs statements as the superuser in the database `shop` of the primary, as `psql -At` does. @returns its output */
export type RunSql = (script: string) => Promise<string>;

/** `clerk` has only grants by hand. */
export const roles = { shop: {}, web: { readWrite: ['shop'] }, analyst: { readOnly: ['shop'] }, clerk: {} };

/** Older than the default version, which a dump or an upgrade would give it. */
export const pinned = { name: 'citext', version: '1.4' };

export const basicProps = { roles, databases: { shop: { owner: 'shop', extensions: [pinned] } } };

export function wholeProps(postgresVersion: 17 | 18 = 17) {
  return {
    roles,
    databases: { shop: { owner: 'shop', extensions: [pinned, 'pg_cron', 'vector'] } },
    packages: ['cron', 'pgvector'].map((name) => `postgresql-${postgresVersion}-${name}`),
    preloadLibraries: ['pg_cron'],
    postgresSettings: { 'cron.database_name': 'shop', 'cron.use_background_workers': 'on', max_worker_processes: '16' },
  };
}
