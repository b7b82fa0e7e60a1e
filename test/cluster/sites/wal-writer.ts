import { docker } from '../../support/shell.js';

/** Has the primary end ahead of standbys that stop before it. An idle one whose lease ends first has no more WAL than they. */
export async function writeWalUntilStop(primary: string): Promise<void> {
  const writes = `do $$ begin loop
    perform pg_logical_emit_message(false, 'ahead', '', flush => true), pg_sleep(0.01); end loop; end $$`;
  await docker('exec', '--detach', primary, 'psql', '-U', 'postgres', '-c', writes);
}
