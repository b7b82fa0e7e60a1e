/** Changes one server's files behind PostgreSQL's back, as a bad disk or a wrong rewind does. */
import { everyStandbyReplayed } from '../../support/missing-rows.js';
import { application, type FaultCluster, type FaultServer } from '../fault-cluster.js';
import { start, stop } from '../verbs/containers.js';
import { whole } from '../verify.js';

export interface Edit {
  readonly relation: string;
  /** Gives the shell command for the path of the relation's file. */
  readonly change: (path: string) => string;
  /** Whether the page gets a valid checksum afterwards. */
  readonly checksum: 'valid' | 'wrong';
}

/** Replaces the first `from` with `to`, which is as long. */
export function replace(from: string, to: string): Edit['change'] {
  const find = `open(F, "+<:raw", $ARGV[0]) or die $!; $at = index(<F>, "${from}"); $at >= 0 or die "not in $ARGV[0]"`;
  return (path) => `perl -0777 -e '${find}; seek(F, $at, 0); print F "${to}"' ${path}`;
}

/** Sets `count` bytes to 255, in the file whose name has that ending. */
export function fill(offset: number, count: number, ending = ''): Edit['change'] {
  return (path) =>
    `perl -e 'print "\\xff" x ${count}' | dd of=${path}${ending} bs=1 seek=${offset} conv=notrunc status=none`;
}

const pgChecksums = 'setpriv --reuid postgres --regid postgres --clear-groups pg_checksums --no-sync --pgdata 17/main';

/** Stops the standby, edits its files in database app, and waits until it streams again. */
export async function tamper(cluster: FaultCluster, standby: FaultServer, edits: readonly Edit[]): Promise<void> {
  const primary = await cluster.primary();
  // replay would restore the pages that changed after the last checkpoint
  await primary.query('CHECKPOINT', [], undefined, 60_000);
  await everyStandbyReplayed(primary, [standby], 60_000);
  const commands = { valid: [] as string[], wrong: [] as string[] };
  for (const { relation, change, checksum } of edits) {
    const [row] = await primary.query<{ path: string }>(
      'SELECT pg_relation_filepath($1) AS path',
      [relation],
      application,
    );
    commands[checksum].push(change(`17/main/${row?.path ?? ''}`));
  }
  await stop(standby).inject();
  await standby.onVolume(
    [...commands.valid, `${pgChecksums} --disable`, `${pgChecksums} --enable`, ...commands.wrong].join('\n'),
  );
  await start(standby);
  await whole(cluster, 60_000);
}
