/** The remedies of the guide, and a database that needs them. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { mustRun } from '../../support/shell.js';

const guide = readFileSync(join(import.meta.dirname, '../../../docs/guide/postgres-versions.md'), 'utf8');

/** As an index from PostgreSQL 15: it serves, but ANALYZE and REINDEX fail. */
export const oldIndexSql = `
  alter function util.fold set search_path = public, util;
  create unique index products_folded on products (util.fold(name));
  alter function util.fold reset search_path`;

/** Types the SQL of that section into psql, in the database `shop`. */
export async function followGuide(container: string, section: string, role: string): Promise<void> {
  const sql = new RegExp(`### ${section}\n[^]*?\`\`\`sql\n([^]*?)\`\`\``).exec(guide)?.[1];
  if (sql === undefined) throw new Error(`the guide has no SQL under ${section}`);
  const psql = 'psql -Xq -v ON_ERROR_STOP=1 -U postgres shop <<<"$0"';
  await mustRun('docker', ['exec', container, 'bash', '-c', psql, `set role ${role};\n${sql}`], { deadline: 120_000 });
}
