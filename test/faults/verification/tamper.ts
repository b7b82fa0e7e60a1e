/** Changes one server's files behind PostgreSQL's back, as a bad disk or a wrong rewind does. */
import { everyStandbyReplayed } from '../../support/missing-rows.js';
import { application, type FaultCluster, type FaultServer } from '../fault-cluster.js';
import { start, stop } from '../verbs/containers.js';
import { whole } from '../verify.js';

/** Replaces the first `from` in a relation's file with `to`. Both are Perl strings of the same length. */
export interface Edit {
  readonly relation: string;
  readonly from: string;
  readonly to: string;
  /** Whether the page gets a valid checksum afterwards. */
  readonly checksum: 'valid' | 'wrong';
}

const pgChecksums = 'setpriv --reuid postgres --regid postgres --clear-groups pg_checksums --no-sync --pgdata 17/main';

/** Stops the standby, edits its files in database app, and waits until it streams again. */
export async function tamper(cluster: FaultCluster, standby: FaultServer, edits: readonly Edit[]): Promise<void> {
  const primary = await cluster.primary();
  // replay would restore the pages that changed after the last checkpoint
  await primary.query('CHECKPOINT', [], undefined, 60_000);
  await everyStandbyReplayed(primary, [standby], 60_000);
  const commands = { valid: [] as string[], wrong: [] as string[] };
  for (const { relation, from, to, checksum } of edits) {
    const [row] = await primary.query<{ path: string }>(
      'SELECT pg_relation_filepath($1) AS path',
      [relation],
      application,
    );
    const program = `open(F, "+<:raw", $ARGV[0]) or die $!; $_ = <F>; $at = index($_, "${from}"); $at >= 0 or die "not in $ARGV[0]"; seek(F, $at, 0); print F "${to}"`;
    commands[checksum].push(`perl -0777 -e '${program}' 17/main/${row?.path ?? ''}`);
  }
  await stop(standby).inject();
  await standby.onVolume(
    [...commands.valid, `${pgChecksums} --disable`, `${pgChecksums} --enable`, ...commands.wrong].join('\n'),
  );
  await start(standby);
  await whole(cluster, 60_000);
}
