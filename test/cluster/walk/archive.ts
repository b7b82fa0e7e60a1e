/** What the store has of the cluster that serves, read from its files. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../support/eventually.js';
import { docker } from '../../support/shell.js';
import type { Team } from './team.js';

const deadline = 120_000;

/** The directory of the newest. */
export function archiveOf(team: Team): string {
  const { bucket } = team.store;
  const pattern = new RegExp(`^${team.prefix()}-[\\d-]+$`);
  const names = readdirSync(bucket).filter((name) => pattern.test(name));
  return join(bucket, names.sort().at(-1) ?? 'no archive');
}

/** Waits until the newest archive has a backup, and every commit so far. Only the switch of the segment is hurried. */
export async function awaitArchived(team: Team): Promise<void> {
  const segment = await team.sqlIn('app')(`
    do $$ begin perform pg_logical_emit_message(true, 'test', ''); end $$; select pg_walfile_name(pg_switch_wal() - 1)`);
  const [archive, primary] = [archiveOf(team), await team.primary()];
  const hasSegment = () =>
    existsSync(archive) && readdirSync(archive, { recursive: true }).some((name) => name.includes(`/${segment}-`));
  await eventually(`segment ${segment} in ${archive}`, hasSegment, Boolean, deadline);
  const info = async () => docker('exec', primary, 'pgbackrest', '--stanza=pgraft', 'info');
  await eventually('a backup', info, (text) => text.includes('full backup:'), deadline);
}
