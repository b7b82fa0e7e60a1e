/** Reviews a plan against the state of the running cluster. Pure. */
import { commandName } from '../../base/commands.mjs';
import { majority, synchronousCount, toleratedFailures } from '../../cluster/quorum.js';
import type { UnloggedRelation } from '../access/unlogged-relations.js';
import { backupSentence } from './backups.js';
import type { Cause } from './causes.js';
import { warningsOf } from './warnings.js';
import { changesVersion, type NodeChange } from './changes.js';
import { blockersOf } from './blockers.js';
import { dataOf, headline, type DataReview } from './summary.js';
import { delayRemarks } from './delay.js';
import { firewallSentence } from './firewall.js';
import { list } from './format.js';
import { machinesSentence, silenceSentences, silentMachines } from './machines.js';
import { markerRemarks } from './marker.js';
import { linkRemarks } from './network.js';
import { preferenceRemarks, withPreferredPrimary } from './preferred-primary.js';
import { procedureOf, type Procedure } from './procedure.js';
import { withoutCredentials } from './redact.js';
import { protectionRemarks } from './protection.js';
import { removalOf } from './removal.js';
import { declaredVoters, isForReports, reportReplicasSentence } from './report-replicas.js';
import { factsOf, type Facts, type Finding, type Outcome, type ReviewInput } from './situation.js';
import { passiveProcedure, passiveRole, passiveVerdict, standbyRemarks } from './standby.js';
import { unloggedDoubts, unloggedLoss } from './unlogged.js';
import { upgradeOf, withUpgrade } from './upgrade.js';
import { zonesReview, type ZonesReview } from './zones.js';

export type Level = 'none' | 'safe' | 'careful' | 'dangerous';

export interface Group {
  readonly servers: number;
  readonly majority: number;
  /** Servers that may fail while writes go on. */
  readonly mayFail: number;
  /** Standbys that confirm each commit. */
  readonly confirming: number;
}

/** What `--json` prints. */
export interface Review {
  readonly cluster: string;
  readonly level: Level;
  readonly outcome: Outcome;
  readonly verdict: string;
  /** The settings that differ from the deployed ones. One without `from` may differ: the state does not have its value. */
  readonly edits: readonly Cause[];
  readonly dangers: readonly string[];
  readonly cares: readonly string[];
  /** Existing conditions that the plan does not cause. */
  readonly remarks: readonly string[];
  readonly quorum: { readonly before: Group | null; readonly up: number | null; readonly after: Group | null };
  readonly data: DataReview;
  /** The unlogged tables and sequences that the deploy may reset. @default - none is known */
  readonly unlogged?: readonly UnloggedRelation[];
  readonly procedure: Procedure;
  readonly addresses: { readonly from: string; readonly to: string } | null;
  readonly nodes: readonly NodeChange[];
  readonly reloads: readonly Cause[];
  /** What the deploy means for backups, if anything. */
  readonly backups: string | null;
  /** What the deploy means for clients of the poolers, if anything. */
  readonly poolers: string | null;
  /** What the deploy means for Prometheus, if anything. */
  readonly exporter: string | null;
  /** What the deploy changes in roles and databases. @default - none is declared, or was */
  readonly catalog?: readonly string[];
  /** Which machines may fail afterwards, and what then. @default - the cluster has no `hosts` */
  readonly machines?: string;
  /** Whom the cluster's own rules admit afterwards. @default - there are none, or the deploy leaves them as they are */
  readonly firewall?: string;
  /** Which zones may fail. @default - the machines have no zones */
  readonly zones?: ZonesReview;
  /** The servers that `quorum` does not count. @default - there are none afterwards */
  readonly reportReplicas?: string;
  /** What could not be found out. */
  readonly unknown: readonly string[];
  /** @default - the machines were asked */
  readonly stateOnly?: true;
}

export function review(input: ReviewInput): Review {
  const { prefix, changes, remarks } = input;
  const facts = factsOf(input);
  const removal = removalOf(input, facts);
  const { level, outcome, verdict, dangers, cares = [], nodes, procedure, backups } = removal ?? changeOf(input, facts);
  const kept = nodes.filter((node) => node.action === 'none' && !isForReports(node, facts));
  const servers = (removal === undefined ? declaredVoters(changes, facts) : kept).length;
  const stays = removal === undefined ? changes : undefined;
  const isPassive = passiveRole(input, facts) !== undefined;
  const machines = stays && !isPassive ? machinesSentence(input, declaredVoters(changes, facts)) : undefined;
  const reportReplicas = stays && reportReplicasSentence(stays, facts);
  const zones = stays && !isPassive ? zonesReview(input, facts) : undefined;
  const firewall = stays && changes.any ? firewallSentence(input) : undefined;
  const catalog = stays && input.catalog;
  const unlogged = stays && unloggedLoss(input, facts);
  return {
    cluster: prefix,
    level,
    outcome,
    verdict,
    // what an unfinished first deploy has made is no earlier declaration
    edits: stays === undefined || (facts.first && changes.marker === undefined) ? [] : changes.edits.made,
    dangers,
    cares,
    remarks: [
      ...remarks,
      ...(changes.any ? [] : [input.newer ?? []].flat()),
      ...changes.tls.remarks,
      ...(stays === undefined
        ? []
        : [
            ...protectionRemarks(input, facts),
            ...linkRemarks(input),
            ...preferenceRemarks(input, facts),
            ...standbyRemarks(input, facts),
            ...delayRemarks(input, facts),
          ]),
      // the settings of a standalone cluster give the same doubts
      ...(catalog?.remarks ?? []).filter((remark) => !remarks.includes(remark)),
      ...(changes.any ? [] : [...silenceSentences(input), ...idleRemarks(facts)]),
      ...(input.restore?.acts === false ? ['restoreFrom does nothing, because the cluster has data.'] : []),
      ...markerRemarks(input),
    ],
    quorum: {
      before: groupOf(facts.voters.length),
      up: (isPassive ? undefined : facts.up) ?? null,
      after: groupOf(servers),
    },
    data: dataOf({ nodes }, catalog?.dropped, unlogged),
    ...(unlogged !== undefined && unlogged.relations.length > 0 && { unlogged: unlogged.relations }),
    procedure,
    addresses: stays?.addresses ?? null,
    nodes,
    reloads: stays?.reloads ?? [],
    backups: backups ?? null,
    poolers: stays?.poolers ?? null,
    exporter: stays?.exporter ?? null,
    ...(catalog !== undefined && { catalog: catalog.changes }),
    ...(machines !== undefined && { machines }),
    ...(firewall !== undefined && { firewall }),
    ...(zones !== undefined && { zones }),
    ...(reportReplicas !== undefined && { reportReplicas }),
    unknown: [...unknownOf(input), ...unloggedDoubts(unlogged)],
  };
}

/** What a review says of a deploy, whether the cluster stays or goes. */
export interface Judgement extends Pick<Review, 'level' | 'outcome' | 'verdict' | 'dangers' | 'nodes' | 'procedure'> {
  readonly cares?: readonly string[];
  readonly backups: string | undefined;
}

function changeOf(input: ReviewInput, facts: Facts): Judgement {
  const { changes } = input;
  const role = changes.any ? passiveRole(input, facts) : undefined;
  const procedure =
    role === undefined
      ? withPreferredPrimary(withUpgrade(procedureOf(changes, facts), upgradeOf(input)), input, facts)
      : passiveProcedure(input, role);
  const blockers = blockersOf(input, role === undefined ? facts : { ...facts, voters: [] });
  // a plan that Terraform has refused is incomplete
  const warnings = changes.any && changes.loss === undefined ? warningsOf(input, facts, procedure) : [];
  const findings = [...blockers, ...warnings];
  const decisive =
    findings.find(({ ending }) => ending !== undefined) ?? findings.find(({ outcome }) => outcome === 'unknown');
  const level = levelOf(changes.any, blockers, warnings);
  const ending = endingOf(decisive, input, facts);
  const dangers = blockers.map(({ text }) => text);
  return {
    level,
    outcome: decisive?.outcome ?? 'succeeds',
    verdict:
      role === undefined
        ? headline({ input, facts, data: dataOf(changes), procedure, level, ending })
        : [passiveVerdict(input, role), ending ?? []].flat().join(' '),
    dangers,
    // a rule may find with Docker what a blocker finds in the plan
    cares: warnings.map(({ text }) => text).filter((text) => !dangers.includes(text)),
    nodes: changes.nodes,
    procedure,
    backups:
      changes.backups && (role === undefined ? backupSentence(changes.backups) : 'They begin with the promotion.'),
  };
}

/** A hook that fails stops only what depends on it. Terraform goes on with the rest of the plan. */
function endingOf(
  decisive: Finding | undefined,
  { changes, removed = [], keepsPoolers = false, situation, newer }: ReviewInput,
  { first }: Facts,
): string | undefined {
  if (decisive?.ending === undefined) return undefined;
  if (changes.loss !== undefined) return decisive.ending;
  if (first && removed.length > 0 && decisive.outcome === 'refused')
    return `As things stand, the deploy refuses to create it, and still removes ${list(removed)}.`;
  // the hook Version is destroyed before them, and refuses
  if (newer !== undefined && changesVersion(changes)) return decisive.ending;
  const displaced = changes.displaced.filter((who) => !keepsPoolers || who !== 'the poolers');
  // without a machine, Terraform stops before it applies anything
  if (displaced.length === 0 || silentMachines(situation).length > 0) return decisive.ending;
  return `${decisive.ending} It still takes ${list(displaced)} out of service.`;
}

/** 0 no change, 2 changes, 3 dangerous ones. */
export function exitStatusOf(level: Level): number {
  return { none: 0, safe: 2, careful: 2, dangerous: 3 }[level];
}

function levelOf(any: boolean, blockers: readonly Finding[], warnings: readonly Finding[]): Level {
  if (blockers.length > 0) return 'dangerous';
  if (warnings.length > 0) return 'careful';
  return any ? 'safe' : 'none';
}

function groupOf(servers: number): Group | null {
  if (servers === 0) return null;
  return {
    servers,
    majority: majority(servers),
    mayFail: toleratedFailures(servers),
    confirming: synchronousCount(servers),
  };
}

/** Problems that a deploy without changes will not fix. */
function idleRemarks({ stopped, problems }: Facts): string[] {
  if (stopped) return [`The cluster is stopped. A deploy does not start it; ${commandName('start')} does.`];
  return problems.length === 0
    ? []
    : [`The cluster is not healthy, and a deploy changes nothing about that: ${problems.join('; ')}.`];
}

function unknownOf({ situation, changes, unchecked = [], unrefreshed }: ReviewInput): string[] {
  const blind = `Whether all that was deployed is still there: Terraform planned with -refresh=false, because ${unrefreshed ?? ''}.`;
  const rest = [...(unrefreshed === undefined ? [] : [blind]), ...unchecked.map(withoutCredentials)];
  if (situation.kind !== 'unknown') return rest;
  const what =
    changes.deployed.length === 0
      ? 'whether anything of the cluster exists, and whether its ports and names are free'
      : 'which servers are up, who leads, how far each standby is, and whether what was deployed is still there';
  return [`The running cluster could not be read (${situation.problem}). So it is not known ${what}.`, ...rest];
}
