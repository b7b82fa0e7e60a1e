/** Spares a test the pause between two looks of a standby cluster at its source's archive. */
import { docker } from './shell.js';

/** Has these servers read the archive now. */
export async function pollArchive(servers: readonly string[], how: 'poll' | 'survey' = 'poll'): Promise<void> {
  const script = `echo ${how} | pgraft-node follow poll`;
  await Promise.all(servers.map(async (server) => docker('exec', server, 'sh', '-c', script)));
}
