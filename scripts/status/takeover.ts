/** The one list of what a standby cluster needs to take over. The status shows it, and `promote` checks it. Pure. */
import { commandName } from '../../base/commands.mjs';
import type { ClusterView } from '../access/view.js';
import type { Detail, TakeoverFacts } from '../access/view-details.js';
import { missingProblems } from './dependencies.js';
import { deadArchiveProblem } from './source-archive.js';
import { followFactsOf, standbyOf } from './standby.js';

interface Need {
  readonly name: string;
  /** Without it a planned promotion is refused. Otherwise that warns. */
  readonly refuses: boolean;
  /** Each with its cause and fix. */
  readonly lacks: (view: ClusterView) => readonly string[];
}

/** images/server/node/sites/takeover.sh measures the same for the alert. */
const needs: readonly Need[] = [
  { name: 'archive', refuses: false, lacks: archiveLacks },
  { name: 'libraries', refuses: true, lacks: missingProblems },
  { name: 'limits', refuses: false, lacks: onAnyServer(({ limits }) => limits.map(limitLack)) },
  { name: 'logins', refuses: false, lacks: onAnyServer(({ logins }) => logins.map(loginLack)) },
  { name: 'backups', refuses: true, lacks: onAnyServer(storeLacks) },
  { name: 'backups', refuses: false, lacks: onAnyServer(settingLacks) },
];

/** The details of the status that the list is judged by. */
const sources: readonly Detail[] = ['nodes', 'missing', 'takeover'];

interface Lack extends Pick<Need, 'name' | 'refuses'> {
  readonly sentence: string;
}

function lacksOf(view: ClusterView): Lack[] {
  return needs.flatMap(({ lacks, ...need }) => lacks(view).map((sentence) => ({ ...need, sentence })));
}

export function takeoverProblems(view: ClusterView): string[] {
  return lacksOf(view).flatMap(({ refuses, sentence }) => (refuses ? sentence : []));
}

/** What makes a standby cluster unhealthy although it is sound: its source, and its own store. Its servers can repair neither. */
export function outsideProblems(view: ClusterView): string[] {
  return standbyOf(view)?.role === 'following' ? [...sourceLacks(view), ...onAnyServer(storeLacks)(view)] : [];
}

/** The lacks that only warn, unless they are among `problems`, and the servers that measure none. */
export function takeoverRemarks(view: ClusterView, problems: readonly string[]): string[] {
  if (standbyOf(view)?.role !== 'following') return [];
  const isNamed = (sentence: string) => problems.some((problem) => problem.startsWith(sentence));
  return [
    ...lacksOf(view).flatMap(({ refuses, sentence }) => (refuses || isNamed(sentence) ? [] : sentence)),
    ...(view.takeover?.some(({ isUnsupported }) => isUnsupported) === true
      ? ['a server has an older image, which does not check its limits, logins and backup store; deploy']
      : []),
  ];
}

/** For the status page. */
export function takeoverLine(view: ClusterView): string {
  const { nodes, missing, takeover = [], unchecked = [] } = view;
  const names = [...new Set(lacksOf(view).map(({ name }) => name))];
  if (names.length > 0) return `Ready to take over: no (${names.join(', ')})`;
  const isKnown =
    nodes.some((node) => followFactsOf(node)?.silence !== undefined) &&
    missing !== undefined &&
    takeover.filter(({ isUnsupported }) => !isUnsupported).length === nodes.length &&
    takeover.some(({ backups }) => backups !== undefined) &&
    !unchecked.some(({ detail }) => sources.includes(detail));
  return `Ready to take over: ${isKnown ? 'yes' : 'not known'}`;
}

function archiveLacks(view: ClusterView): string[] {
  const ofServers = view.nodes.flatMap((node) => {
    const { fault, problem = fault } = followFactsOf(node) ?? {};
    return problem === undefined ? [] : `${node.container}: ${problem}`;
  });
  return [...ofServers, ...sourceLacks(view)];
}

function sourceLacks({ prefix, nodes }: ClusterView): string[] {
  const facts = nodes.flatMap((node) => followFactsOf(node) ?? []);
  return [deadArchiveProblem(prefix, facts) ?? []].flat();
}

function onAnyServer(lacks: (facts: TakeoverFacts) => readonly string[]): Need['lacks'] {
  return ({ takeover = [] }) => [...new Set(takeover.flatMap(lacks))];
}

function limitLack(limit: string): string {
  const fix = limit.startsWith('max_wal_senders') ? "the source's maxConsumers" : 'that in postgresSettings';
  return `its source has ${limit}, which a promotion would lower; declare ${fix}, and deploy`;
}

function loginLack(role: string): string {
  return (
    `role ${role} cannot log in here as at its source; declare its clientCertificate as there, and deploy. ` +
    `If the source has given it a new certificate, ${commandName('follow')} takes that`
  );
}

export function storeLacks({ backups }: Pick<TakeoverFacts, 'backups'>): string[] {
  return typeof backups === 'object' ? [`it could make no backups after a promotion: ${backups.problem}`] : [];
}

function settingLacks({ backups }: TakeoverFacts): string[] {
  return backups === 'undeclared' ? ['it would make no backups after a promotion; set backup, and deploy'] : [];
}
