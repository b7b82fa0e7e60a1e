/** Says how to repair what a verification found. Nothing is done by itself: the majority can be the wrong side. Pure. */
import { commandName } from '../../base/commands.mjs';
import { dockerAt } from '../access/docker-errors.js';
import type { Engines } from '../access/engines.js';
import type { Finding, Verification } from './result.js';

/** The line with the command that replaces a server's data. */
type Reinit = (server: string) => string;

/** The lines that follow the findings. The last step, running the check again, is the caller's. */
export function repairLines({ findings, gaps, primary, servers }: Verification, docker?: Engines): string[] {
  const reinit = (server: string) =>
    `  ${dockerAt(docker?.engineOf(server).machine)} exec ${server} pgraft-node reinit`;
  const of = (...checks: readonly Finding['check'][]) => findings.filter(({ check }) => checks.includes(check));
  const damage = of('table', 'wal', 'pages').filter((one) => !of('index').some((index) => isSameRelation(index, one)));
  const unsound = serversOf([...damage, ...gaps.filter(({ relation }) => relation === undefined)]);
  const sound = servers.filter((server) => !unsound.includes(server));
  const lines = [
    ...inspectionLines(of('contents'), primary),
    // a copy of a damaged primary would replace the only readable data
    ...(serversOf(damage).includes(primary) ? [] : differenceLines(serversOf(of('contents')), primary, reinit)),
    ...indexLines(of('index')),
    ...damageLines(serversOf(damage), primary, sound, reinit),
    ...(of('links').length > 0
      ? [`${commandName('start')} replaces the servers with a version that separates those WAL segments.`]
      : []),
    ...(of('wal', 'links').length > 0
      ? [`If backups are on, the archive may have such WAL: afterwards run ${commandName('backup', '--full')}`]
      : []),
  ];
  const note = `Reinit one server at a time, and wait until ${commandName('status')} shows it streaming. (Older images call it copy-anew.)`;
  return lines.some((line) => line.includes(' reinit')) ? [...lines, note] : lines;
}

function inspectionLines([first]: readonly Finding[], primary: string): string[] {
  if (first === undefined) return [];
  const { server, database = '', relation = '', row } = first;
  const query = `select * from only ${relation}${row === undefined ? '' : ` where ctid = '${row}'`}`;
  return [
    'Decide which side is right: the majority can be wrong. Look at both, and save the rows that only the wrong side has:',
    ...[server, primary].map((one) => `  ${psql(one, database, query)}`),
  ];
}

function differenceLines(differing: readonly string[], primary: string, reinit: Reinit): string[] {
  const [first] = differing;
  if (first === undefined) return [];
  return [
    `If the primary, ${primary}, is right, replace the data of each server that differs:`,
    ...differing.map(reinit),
    'If a standby is right, make it the primary. The next check then names the servers to replace:',
    `  ${commandName('switchover', first)}`,
  ];
}

function indexLines(indexes: readonly Finding[]): string[] {
  const commands = indexes.map(
    ({ database = '', relation = '' }) => `  ${psql('', database, `reindex index ${relation}`)}`,
  );
  return commands.length === 0
    ? []
    : ['Rebuild each index, which blocks writes to its table and reaches all servers:', ...new Set(commands)];
}

function damageLines(damaged: readonly string[], primary: string, sound: readonly string[], reinit: Reinit): string[] {
  if (damaged.length === 0) return [];
  if (!damaged.includes(primary))
    return ["Replace the damaged data with a copy of the primary's:", ...damaged.map(reinit)];
  const [candidate] = sound;
  if (candidate === undefined) {
    return [
      `No server is known to be sound, so replace none. Save what can be read with pg_dump, and take the rest from a backup (${commandName('restore')}).`,
    ];
  }
  return [
    'Make a sound server the primary, then replace the damaged data with a copy of it:',
    `  ${commandName('switchover', candidate)}`,
    ...damaged.map(reinit),
  ];
}

/** @param server empty for the primary */
function psql(server: string, database: string, statement: string): string {
  return commandName('psql', ...[server, '-- -d', shellWord(database), '-c', shellWord(statement)].filter(Boolean));
}

/** Names come from the database's users, and the operator pastes these lines into a shell. */
function shellWord(text: string): string {
  if (/^\w+$/.test(text)) return text;
  return /["$`\\!]/.test(text) ? `'${text.replaceAll("'", String.raw`'\''`)}'` : `"${text}"`;
}

function serversOf(findings: readonly Pick<Finding, 'server'>[]): string[] {
  return [...new Set(findings.map(({ server }) => server))];
}

function isSameRelation(one: Finding, other: Finding): boolean {
  return one.server === other.server && one.database === other.database && one.relation === other.relation;
}
