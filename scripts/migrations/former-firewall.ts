/**
 * Retires the table that the guide of 0.4.0 had its readers write into /etc/pgraft.nft. That guide also had them move
 * their own rules into the file, and those stay byte for byte.
 */
import { createHash } from 'node:crypto';
import { commandName } from '../../base/commands.mjs';
import { rangeMistake, shownRanges, without } from '../../cluster/address-ranges.js';
import type { Admission } from '../../cluster/firewall.js';
import { singleQuoted } from '../lib/single-quoted.js';
import { bodyOf, statementsOf } from './nft-statements.js';

const file = '/etc/pgraft.nft';
const unit = 'pgraft-firewall.service';
const portsOfGuide = [5432, 5433, 6432, 6433, 6777, 7001, 8008, 9187];

const mention = /\binet pgraft(?![\w./-])/;
const ofTable = /^((add|create|delete|destroy|flush) )?table inet pgraft(?![\w./-])/;

export interface FormerFirewall {
  /** One character for each byte; empty if there is no such file. */
  readonly file: string;
  /** What nft lists of the table; empty if the kernel does not have it. */
  readonly loaded: string;
  /** The other files of nftables that name the table. */
  readonly elsewhere: readonly string[];
  /** A file of nftables includes ours, and would load none of its own rules without it. */
  readonly isIncluded: boolean;
  /** The TCP ports that something listens on, other than at a loopback address. */
  readonly listening: readonly number[];
}

/** For bash as root. */
export const formerFirewallProbe = `echo "file $(base64 --wrap 0 ${file})"
  echo "loaded $(nft list table inet pgraft | base64 --wrap 0)"
  grep -rlE '^[^#]*inet[[:space:]]+pgraft([[:space:]{;]|$)' /etc/nftables* | sed 's/^/elsewhere /'
  grep -rlE '^[^#]*include.*pgraft\\.nft' /etc/nftables* | sed 's/^/includer /'
  ss --no-header --listening --tcp --numeric | awk '$4 !~ /^(127\\.|\\[::1\\])/ { sub(/.*:/, "", $4); print "listening", $4 }'`;

export function formerFirewallIn(lines: readonly string[]): FormerFirewall {
  const values = (key: string) =>
    lines.flatMap((line) => (line.startsWith(`${key} `) ? [line.slice(key.length + 1)] : []));
  const decoded = (key: string) => Buffer.from(values(key).join(''), 'base64').toString('latin1');
  return {
    file: decoded('file'),
    loaded: decoded('loaded'),
    elsewhere: values('elsewhere'),
    isIncluded: values('includer').length > 0,
    listening: values('listening').map(Number),
  };
}

interface Successors {
  /** Whom the code admits. */
  readonly admission: Admission;
  /** The clusters with containers on the machine, each with the rules that are in force when the table goes. */
  readonly clusters: ReadonlyMap<string, Admission | undefined>;
}

export interface Retirement {
  /** A step for bash as root. @default - there is no former table, or it has to stay */
  readonly retirement?: { readonly title: string; readonly script: string };
  /** Why it has to stay, with the fix. */
  readonly obstacle?: string;
  /** Warnings of those whom only the former table admits. */
  readonly losses?: readonly string[];
}

/** Pure. */
export function planRetirement(former: FormerFirewall, { admission, clusters }: Successors): Retirement {
  const statements = statementsOf(former.file);
  const [inFile, loaded] = [statements, statementsOf(former.loaded)].map((all) =>
    all.map(({ text }) => text).filter((text) => ofTable.test(text)),
  ) as [string[], string[]];
  if (inFile.length + loaded.length === 0) return {};
  const rest = statements.filter(({ text }) => !ofTable.test(text));
  const rules = [...inFile, ...loaded].flatMap(rulesOf);
  // the kernel's list has the values of the file's variables
  const admitting = (loaded.length > 0 ? loaded : inFile).flatMap(rulesOf).filter((rule) => rule.endsWith('accept'));
  const losses = lossesOf(admitting, admission);

  const own = [
    ...rules.filter((rule) => !rule.endsWith('accept') && closedBy(rule) === undefined),
    ...rest.map(({ text }) => text).filter((text) => mention.test(text)),
  ];
  const closed = rules.flatMap((rule) => closedBy(rule) ?? []);
  const reason = whyKept(former, own, closed, clusters);
  if (reason !== undefined)
    return { losses, obstacle: `the table inet pgraft of 0.4.0's guide stays, because ${reason}` };
  const hasRules = rest.some(({ text }) => !/^($|define |flush ruleset$)/.test(text));
  const kept = hasRules || former.isIncluded ? rest.map(({ source }) => source).join('') : undefined;
  return {
    losses,
    retirement: retirementOf(
      former.file,
      kept,
      [...clusters].flatMap(([prefix, has]) => (has ? [prefix] : [])),
    ),
  };
}

/** The rules of its chain `ports`, and whatever else the table has, as a whole. */
function rulesOf(table: string): string[] {
  return bodyOf(table).flatMap((part) =>
    /^chain ports ?\{/.test(part)
      ? bodyOf(part)
          .map((rule) => rule.replaceAll(/ comment "[^"]*"$|counter (packets \d+ bytes \d+ )?|;/g, ''))
          .filter((rule) => !/^(type filter hook prerouting |policy accept$)/.test(rule))
      : [part],
  );
}

function itemsOf(set: string): string[] {
  return set.split(/[\s{},]+/).filter((item) => item !== '');
}

/** Undefined unless the rule only drops TCP ports. */
function closedBy(rule: string): number[] | undefined {
  const set = /^tcp dport ([\d\s{},-]+?) ?drop$/.exec(rule)?.[1];
  return set === undefined
    ? undefined
    : itemsOf(set).flatMap((item) => {
        const [first = 0, last = first] = item.split('-').map(Number);
        return Array.from({ length: last - first + 1 }, (_, index) => first + index);
      });
}

function lossesOf(admitting: readonly string[], { machines, networks }: Admission): string[] {
  const lost = admitting.flatMap((rule) => {
    if (/^iifname (\{ ?)?("(lo|docker0|br-\*)",? ?)+\}? ?accept$/.test(rule)) return [];
    const sources = itemsOf(/^ip6? saddr (\{[^}]*\}|\S+) (tcp dport [\d\s{},-]+)?accept$/.exec(rule)?.[1] ?? '');
    if (sources.length === 0 || sources.some((source) => rangeMistake(source) !== undefined))
      return [`any client that needs the rule "${rule}"`];
    return shownRanges(without(sources, [...machines, ...networks])) || [];
  });
  if (lost.length === 0) return [];
  return [
    `these lose access to the cluster's ports, because the table of 0.4.0's guide admits them and the setting firewall does not: ${lost.join('; ')}`,
  ];
}

function whyKept(
  { elsewhere, listening }: FormerFirewall,
  [ownRule]: readonly string[],
  closed: readonly number[],
  clusters: Successors['clusters'],
): string | undefined {
  const again = `run "systemctl reload ${unit}" there, and run this command again`;
  if (elsewhere.length > 0) return `${elsewhere.join(' and ')} would load it again; move it into ${file}, ${again}`;
  if (ownRule !== undefined)
    return `it has something of your own: "${ownRule}"; move that into a table of another name in ${file}, ${again}`;
  const covered = [...clusters.values()].flatMap((one) => (one ? [...one.clientPorts, ...one.machinePorts] : []));
  const opened = [...new Set(closed)].filter((port) => !covered.includes(port));
  const [bare] = [...clusters].find(([, rules]) => rules === undefined) ?? [];
  if (bare !== undefined && opened.length > 0)
    return `it may protect cluster ${bare}, which has no rules of its own there; give that cluster the setting firewall, and run ${commandName('provision')} for it`;
  const used = opened.filter((port) => listening.includes(port) || !portsOfGuide.includes(port));
  if (used.length === 0) return undefined;
  return `it also closes ports that are no cluster's: ${used.slice(0, 10).join(', ')}; take them out of it in ${file}, close them in a table of another name if you need that, ${again}`;
}

/**
 * The kernel's table goes last, so that the next run finds what an interrupted one has left.
 *
 * @param kept the file's new text; undefined if the file can go
 * @param prefixes the clusters whose rules take over
 */
function retirementOf(text: string, kept: string | undefined, prefixes: readonly string[]) {
  const sum = createHash('sha256').update(text, 'latin1').digest('hex');
  const ofFile =
    kept === undefined
      ? `if [[ -e /etc/systemd/system/${unit} ]]; then systemctl --quiet disable --now ${unit}; fi
        rm -f /etc/systemd/system/${unit} ${file}
        systemctl daemon-reload`
      : `cp --preserve ${file} ${file}.new
        base64 --decode <<<'${Buffer.from(kept, 'latin1').toString('base64')}' >${file}.new
        ! nft --check --file ${file} 2>/dev/null || nft --check --file ${file}.new
        sync ${file}.new
        mv ${file}.new ${file}`;
  const script = `for prefix in ${prefixes.map(singleQuoted).join(' ')}; do
      [[ $(pgraft-ports show "$prefix") == in-force=yes* ]] || { echo "the rules of $prefix are not in force"; exit 1; }
    done
    [[ $({ [[ ! -e ${file} ]] || cat ${file}; } | sha256sum) == ${sum}* ]] || { echo '${file} has just been edited'; exit 1; }
    [[ ! -e ${file} ]] || cp --preserve --no-clobber ${file} ${file}.retired || true
    ${ofFile}
    sync --file-system /etc
    nft 'table inet pgraft; delete table inet pgraft'`;
  const rest = kept === undefined ? `with ${file} and ${unit}` : `and keep the other rules of ${file}`;
  return { title: `Remove the table inet pgraft of 0.4.0's guide, ${rest}`, script };
}
