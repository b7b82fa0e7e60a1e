/** The review's one-sentence summaries: the verdict, and what happens to the volumes. Pure. */
import { newestVersion } from '../../cluster/postgres-version.js';
import { byAction, changesVersion, logicalChange, type ClusterChanges, type DataAction } from './changes.js';
import { placementClauses } from './preferred-primary.js';
import { gaps, type Procedure } from './procedure.js';
import { declaredVoters, isForReports, reportReplicaClauses } from './report-replicas.js';
import type { Level } from './review.js';
import { isMajorityGone, type Facts, type ReviewInput } from './situation.js';
import { containers, count, list, listSome } from './format.js';
import { unloggedClause, unloggedLoss, type UnloggedLoss } from './unlogged.js';
import { upgradeOf } from './upgrade.js';

interface HeadlineInput {
  readonly input: ReviewInput;
  readonly facts: Facts;
  readonly data: DataReview;
  readonly procedure: Procedure;
  readonly level: Level;
  /** How the deploy fails, if it does. */
  readonly ending: string | undefined;
}

export function headline({ input, facts, data, procedure, level, ending }: HeadlineInput): string {
  const { prefix } = input;
  if (level === 'none') return 'nothing changes; a deploy has nothing to do.';
  const end = ending === undefined ? '' : ` ${ending}`;
  if (facts.first) return `${first(prefix, input)}${end}`;
  // A deploy that fails does not have the predicted effect on writes.
  if (ending !== undefined) return `${changeClause(input, facts, data)}; ${dataClause(data, facts, input)}.${end}`;
  return `${changeClause(input, facts, data)}; ${dataClause(data, facts, input)}, and ${writesClause(procedure, facts)}.`;
}

function first(
  prefix: string,
  { changes: { declared, deployed }, others, removed = [], restore, marked }: ReviewInput,
): string {
  if (restore?.acts === true)
    return `restores cluster ${prefix} with ${count(declared.length, 'server')} from ${restore.source}.`;
  if (marked?.kind === 'empty')
    return `begins cluster ${prefix} again with ${count(declared.length, 'server')} and no data.`;
  if (deployed.length > 0)
    return `resumes the first deploy of cluster ${prefix} (${count(declared.length, 'server')}), which did not end.`;
  if (removed.length > 0) return `creates cluster ${prefix} with ${count(declared.length, 'server')} and no data.`;
  const beside = others.map((other) => other.prefix);
  const rest =
    beside.length === 0
      ? '; nothing that exists is changed'
      : ` beside ${list(beside)}, which ${beside.length === 1 ? 'stays' : 'stay'} as ${beside.length === 1 ? 'it is' : 'they are'}`;
  return `creates cluster ${prefix} with ${count(declared.length, 'server')}${rest}.`;
}

function changeClause(input: ReviewInput, { voters }: Facts, { replaced: emptied }: DataReview): string {
  const { changes, catalog } = input;
  const { nodes, deployed, backups, protection, image, unfinished, edits } = changes;
  const turnsBackups = backups !== undefined && (backups.before === undefined || backups.after === undefined);
  // that setting comes and goes with the backups
  const reloads = changes.reloads.filter(
    ({ setting }) => !turnsBackups || setting !== 'postgresSettings.archive_timeout',
  );
  const { replaced, updated, restored, restarted } = byAction(nodes);
  const { added, removed } = byAction(nodes.filter((node) => !isForReports(node, { voters })));
  const declared = declaredVoters(changes, { voters });
  const parts: string[] = [];
  if (restored.length > 0) parts.push(`recreates ${containers(restored)}`);
  if (added.length > 0 && removed.length > 0)
    parts.push(`removes ${containers(removed)} and adds ${containers(added)}`);
  // after a recover they are no voters any more, and after a failed growth not yet
  else if (
    removed.some(({ abandoned }) => abandoned === true) ||
    (removed.length > 0 && voters.length === declared.length)
  )
    parts.push(`removes ${containers(removed)}`);
  else if (added.length > 0) parts.push(`grows from ${voters.length} to ${count(declared.length, 'server')}`);
  else if (removed.length > 0) parts.push(`shrinks from ${voters.length} to ${count(declared.length, 'server')}`);
  if (replaced.length > 0) {
    const all = replaced.length === deployed.length;
    const who = all && replaced.length > 1 ? `all ${replaced.length} servers` : containers(replaced);
    parts.push(`replaces ${who}${replaced.length > 1 ? ', one at a time' : ''}`);
  }
  parts.push(...reportReplicaClauses(changes, { voters }));
  if (upgradeOf(input) !== undefined) parts.push(`upgrades the data to PostgreSQL ${newestVersion}`);
  if (restarted.length > 0)
    parts.push(`restarts ${containers(restarted)}${restarted.length > 1 ? ', one at a time' : ''}`);
  if (updated.length > 0) parts.push(`changes ${containers(updated)} in place`);
  if (reloads.length > 0)
    parts.push(
      `has the servers reload ${list(reloads.map(({ setting }) => setting.replace(/^postgresSettings\./, '')))}`,
    );
  if (turnsBackups) parts.push(`turns backups ${backups.after === undefined ? 'off' : 'on'}`);
  else if (backups !== undefined) parts.push('changes the backup settings');
  if (changes.tls.clause !== undefined) parts.push(changes.tls.clause);
  const logical = logicalChange(nodes);
  if (logical !== undefined) parts.push(`turns logicalReplication ${logical}`);
  parts.push(...placementClauses(input));
  if (catalog?.clause !== undefined) parts.push(catalog.clause);
  if (protection.before !== protection.after) parts.push(`turns protectData ${protection.after ? 'on' : 'off'}`);
  if (parts.length === 0 && changes.poolers !== undefined) parts.push('changes the poolers');
  if (parts.length === 0 && changes.exporter !== undefined) parts.push('changes the exporter');
  if (parts.length === 0 && emptied.length > 0) parts.push(`recreates ${list(emptied)}`);
  if (parts.length === 0 && edits.made.length > 0)
    parts.push(`changes ${listSome(edits.made.map(({ setting }) => setting))}`);
  if (parts.length === 0 && image !== undefined)
    parts.push(`${changes.imageRepository === undefined ? 'builds' : 'pulls or builds'} the image ${image}`);
  if (parts.length === 0 && unfinished.length > 0) parts.push('resumes an unfinished deploy');
  if (changesVersion(changes))
    parts.push(`records version ${String(changes.version.after)} in place of ${String(changes.version.before)}`);
  if (parts.length === 0 && edits.unrecorded.some(({ setting }) => setting === 'standbyOf'))
    parts.push('changes standbyOf, or another setting of which the state has only a hash');
  return parts.length === 0 ? 'changes nothing that the servers notice' : parts.join(', and ');
}

function dataClause(volumes: DataReview, facts: Facts, input: ReviewInput): string {
  if (isMajorityGone(input.changes, facts)) return 'the data of a majority is lost';
  const unlogged = unloggedLoss(input, facts);
  const rest = lossClause(volumes, input);
  if (unlogged === undefined) return rest ?? 'all data is kept';
  return `${unloggedClause(unlogged)}; ${rest === undefined ? 'the other data is kept' : `apart from that, ${rest}`}`;
}

/** Undefined if no volume and no database is lost. */
function lossClause(
  { removed, replaced }: DataReview,
  { changes: { nodes }, catalog }: ReviewInput,
): string | undefined {
  const lost = nodes.filter(({ data }) => data === 'lost');
  if (catalog !== undefined && catalog.dropped.length > 0) return `the data of ${list(catalog.dropped)} is deleted`;
  if (replaced.length > 0)
    return `the data of ${replaced.length === 1 ? 'a server that stays' : 'servers that stay'} is deleted`;
  if (removed.length > 0 && removed.length === abandonedIn(nodes).length) return 'the servers that stay keep the data';
  if (removed.length > 0) return `the data is kept by the servers that stay and deleted with the others`;
  if (lost.some(({ action }) => action !== 'removed')) return 'data that was lost before is copied from the primary';
  return undefined;
}

function writesClause(
  { interrupts, leadershipMoves, movesAgain, longestWait }: Procedure,
  { up, primary }: Facts,
): string {
  const time = longestWait === gaps.switchoverOfTwo.longest ? 'for a second or so' : 'for some tenths of a second';
  if (up !== undefined && primary === undefined) return 'writes do not go through now';
  if (interrupts && longestWait !== null) return `reads and writes stop for about ${longestWait / 1000} s`;
  if (interrupts) return 'writes stop for some seconds meanwhile';
  if (movesAgain) return `writes wait up to twice, ${time}, while leadership moves`;
  if (leadershipMoves === 'yes') return `writes wait once, ${time}, while leadership moves`;
  if (leadershipMoves === 'perhaps') return `writes wait ${time} if leadership moves`;
  return longestWait === 0 ? 'no write has to wait' : 'writes go on';
}

/** Volume names, grouped by what the deploy does to them. */
export type DataReview = Readonly<Record<DataAction, readonly string[]>> & { readonly sentence: string };

/** @param dropped databases */
export function dataOf(
  { nodes }: Pick<ClusterChanges, 'nodes'>,
  dropped: readonly string[] = [],
  unlogged?: UnloggedLoss,
): DataReview {
  const of = (action: DataAction) => nodes.filter(({ data }) => data === action).map(({ volume }) => volume);
  const volumes = {
    kept: of('kept'),
    new: of('new'),
    removed: of('removed'),
    replaced: of('replaced'),
    lost: of('lost'),
  };
  const drops = dropped.map((name) => ` Database ${name} is dropped.`).join('');
  const emptied = unlogged === undefined ? '' : ` But ${unloggedClause(unlogged)}.`;
  return { ...volumes, sentence: dataSentence(volumes, nodes) + emptied + drops };
}

function abandonedIn(nodes: ClusterChanges['nodes']): string[] {
  return nodes.filter(({ abandoned }) => abandoned === true).map(({ volume }) => volume);
}

function dataSentence(
  volumes: Readonly<Record<DataAction, readonly string[]>>,
  nodes: ClusterChanges['nodes'],
): string {
  const { kept, replaced } = volumes;
  const abandoned = abandonedIn(nodes);
  const ended = nodes.filter(({ action, data }) => action === 'removed' && data === 'lost').map(({ volume }) => volume);
  const lost = volumes.lost.filter((volume) => !ended.includes(volume));
  const removed = volumes.removed.filter((volume) => !abandoned.includes(volume));
  const parts: string[] = [];
  if (abandoned.length > 0) parts.push(`${list(abandoned)} given up with the machine`);
  if (removed.length > 0) parts.push(`${list(removed)} deleted, with the data`);
  if (replaced.length > 0) parts.push(`${list(replaced)} deleted and recreated, empty`);
  if (lost.length > 0) parts.push(`${list(lost)} gone already, recreated empty`);
  if (ended.length > 0) parts.push(`${list(ended)} gone already`);
  if (volumes.new.length > 0) parts.push(`${list(volumes.new)} new`);
  if (parts.length === 0)
    return `${kept.length === 1 ? 'The volume is' : `All ${count(kept.length, 'volume')} are`} kept.`;
  if (kept.length > 0) parts.unshift(`${list(kept)} kept`);
  return `${parts.join('; ')}.`;
}
