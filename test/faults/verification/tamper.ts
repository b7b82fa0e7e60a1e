/** Changes one server's files behind PostgreSQL's back, as a bad disk or a wrong rewind does. */
import { everyStandbyReplayed } from '../../support/missing-rows.js';
import { major } from '../../support/postgres-version.js';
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

/** Runs Perl `edit` for each line pointer from block `first` on. It may change $page; $pointer and $at are offsets in it. */
function eachLine(first: number, edit: string): Edit['change'] {
  const lines = `for ($pointer = 24; $pointer < unpack("x12 v", $page); $pointer += 4) { $at = unpack("x$pointer v", $page) & 32767; ${edit} }`;
  const pages = `for ($block = ${first}; seek(F, $block * 8192, 0) && read(F, $page, 8192); $block++) { ${lines}; seek(F, $block * 8192, 0); print F $page }`;
  return (path) => `perl -e 'open(F, "+<:raw", $ARGV[0]) or die $!; ${pages}' ${path}`;
}

/** Sets the hint bit "committed" for transaction `xid`, as a reader does that has seen a commit which is then abandoned. */
export function hintCommitted(xid: string): Edit['change'] {
  const hint = (field: number, bit: number) =>
    `vec($page, $at + 21, 8) = vec($page, $at + 21, 8) & ~${3 * bit} | ${bit} if $at >= 24 && unpack("V", substr($page, $at + ${field}, 4)) == ${xid}`;
  return eachLine(0, `${hint(0, 1)}; ${hint(4, 4)}`);
}

/** Marks the entries of a B-tree of one page as dead, as a primary does that takes their rows for deleted. */
export const markDead = eachLine(1, 'vec($page, $pointer + 2, 8) |= 1');

/** Appends the pages after the first of the file at `source`, as if both relations had got the same file. */
export function appendPages(source: string): Edit['change'] {
  return (path) => `tail -c +8193 ${major}/main/${source} >> ${path}`;
}

const pgChecksums = `setpriv --reuid postgres --regid postgres --clear-groups pg_checksums --no-sync --pgdata ${major}/main`;

/** Gives the pages in a stopped server's volume valid checksums. */
export const renewChecksums = `${pgChecksums} --disable\n${pgChecksums} --enable`;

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
    commands[checksum].push(change(`${major}/main/${row?.path ?? ''}`));
  }
  await stop(standby).inject();
  await standby.onVolume([...commands.valid, renewChecksums, ...commands.wrong].join('\n'));
  await start(standby);
  await whole(cluster, 60_000);
}
