/** What the review says of a change of PostgreSQL's major version. Pure. */
import { downgradeText, newestVersion, oldestVersion } from '../../cluster/postgres-version.js';
import { sizeText } from '../status/format.js';
import { count, listSome } from './format.js';
import type { Procedure } from './procedure.js';
import { doubt, finding, refused, type Finding, type ReviewInput } from './situation.js';

/** The commit log and the multixacts. */
export interface History {
  readonly bytes: number;
  /** Of the pause, for their copy and their transfer to the standbys. */
  readonly seconds: number;
}

/** The fields are missing where the servers could not be asked. */
export interface PlannedUpgrade {
  /** Seconds, estimated from the catalog and the history. */
  readonly pause?: number;
  readonly history?: History;
  /** Seconds that the rehearsal may show. */
  readonly maxPause?: number;
  /** Those that are rebuilt. */
  readonly indexes?: readonly string[];
}

/** The servers tell whether the data is older than their image. Without them, the plan has only the images. */
export function upgradeOf(input: ReviewInput): PlannedUpgrade | undefined {
  if (input.upgrade !== undefined) return input.upgrade ?? undefined;
  return declaredChange(input) === 'up' ? {} : undefined;
}

function declaredChange({ changes }: ReviewInput): 'up' | 'down' | undefined {
  const change = changes.nodes
    .flatMap((node) => node.causes)
    .find(({ setting, from }) => setting === 'postgresVersion' && from !== undefined);
  return change && (Number(change.from) < Number(change.to) ? 'up' : 'down');
}

/** Continues a sentence about a pause that is too long. */
export function historyAdvice({ bytes, seconds }: History): string {
  if (seconds === 0) return '';
  return (
    `. Of the pause, ${seconds} s are for ${sizeText(bytes)} of commit log and multixacts; to remove them, ` +
    'freeze all databases, template0 too (docs/guide/postgres-versions.md)'
  );
}

export function upgradeWarnings(input: ReviewInput): Finding[] {
  if (input.upgrade === undefined && declaredChange(input) === 'down') {
    const cause = downgradeText(newestVersion, oldestVersion);
    return [refused(`The deploy refuses, unless the upgrade has not come to its point of no return: ${cause}.`)];
  }
  const upgrade = upgradeOf(input);
  if (upgrade === undefined) return [];
  const { pause, maxPause, history, indexes } = upgrade;
  const rebuilt =
    indexes === undefined
      ? 'Which indexes it rebuilds afterwards is not known.'
      : indexes.length === 0
        ? 'No index has to be rebuilt.'
        : `Afterwards it rebuilds ${indexes.length === 1 ? 'one index' : `${indexes.length} indexes`}, which may miss rows until then: ${listSome(indexes)}.`;
  const limit =
    pause !== undefined && maxPause !== undefined && pause > maxPause
      ? ` The estimate is above maxUpgradePause (${maxPause}), so expect a refusal${history ? historyAdvice(history) : ''}.`
      : '';
  return [
    finding(
      `The point of no return is at the end of the pause, when every server is ready for PostgreSQL ${newestVersion}. A failure before it ` +
        `goes back to ${oldestVersion} and loses nothing. After it, ${oldestVersion} takes a new cluster.`,
    ),
    finding(
      `The upgrade updates every extension without a declared version, and begins a new archive if there are backups. ${rebuilt} Partition keys, constraints and materialized views are not checked against the newer Unicode.`,
    ),
    doubt(`The deploy rehearses the upgrade on a copy of the schema, and changes no server if that fails.${limit}`),
  ];
}

export function withUpgrade(procedure: Procedure, upgrade: PlannedUpgrade | undefined): Procedure {
  if (upgrade === undefined) return procedure;
  const { pause } = upgrade;
  const time =
    pause === undefined
      ? 'a time that grows with the number of tables and of unfrozen transactions'
      : `about ${count(pause, 'second')}`;
  return {
    ...procedure,
    steps: [
      ...procedure.steps,
      `the data is verified and backed up, while PostgreSQL ${oldestVersion} serves`,
      `all servers stop, and are upgraded in place to PostgreSQL ${newestVersion}; no table is copied`,
      'a backup, the extensions, indexes and statistics, and another verification follow',
    ],
    leadership: 'The server with the lowest id leads afterwards, in a new Raft group.',
    leadershipMoves: procedure.leadershipMoves === 'no' ? 'perhaps' : procedure.leadershipMoves,
    writes: `Reads and writes pause for ${time}. Clients of the pools wait; other sessions end.`,
    longestWait: pause === undefined ? null : pause * 1000,
    interrupts: true,
  };
}
