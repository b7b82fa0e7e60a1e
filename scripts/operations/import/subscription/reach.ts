/** How the cluster's servers connect to the old server. Each must be able to, because each can become the primary. */
import { answeringObjects, type Container } from '../../../access/docker.js';
import { psql, runProgram } from '../../../access/programs.js';
import { caught, InterruptedError, messageOf, UserError } from '../../../lib/errors.js';
import { terminalLine } from '../../../lib/terminal-text.js';
import { namesFile, serverText } from '../address.js';
import type { Import, OldAddress } from '../types.js';
import { moveByDump, readerName } from './names.js';

/** Without the password. The keepalives end a table's copy from a machine that has vanished; no other limit applies to it. */
export function connectionString(run: Pick<Import, 'id' | 'address'>): string {
  const { host, port, database, parameters } = run.address;
  const keepalives = { keepalives_idle: 30, keepalives_interval: 10, keepalives_count: 3 };
  const all = {
    connect_timeout: 20,
    ...keepalives,
    ...parameters,
    host,
    port,
    dbname: database,
    user: readerName(run),
  };
  return Object.entries(all)
    .map(([name, value]) => `${name}='${String(value).replace(/['\\]/g, '\\$&')}'`)
    .join(' ');
}

/** Why an address that works from the machine cannot work from a server's container. */
export function addressProblems({ host, parameters }: OldAddress): string[] {
  const files = Object.entries(parameters).flatMap(([name, value]) => (namesFile(name, value) ? [name] : []));
  return [
    ...(/^(localhost|127(\.\d+){3}|0\.0\.0\.0|::1?)$/i.test(host)
      ? [
          `in a server's container, ${host} is that container itself; name the old server by an address at which the cluster's servers reach it`,
        ]
      : []),
    ...(files.length > 0
      ? [
          `the cluster's servers connect to the old server themselves, and do not have the file that the URL names in ${files.join(' and ')}; ` +
            `use sslrootcert=system or sslmode=require in its place, or ${moveByDump}`,
        ]
      : []),
  ];
}

/** The servers that can become the primary. */
export async function readCandidates({ live }: Import): Promise<Container[]> {
  const { containers } = await answeringObjects(live.prefix, live.docker);
  return containers.filter(({ reportReplica }) => reportReplica !== true);
}

export interface Attempt {
  readonly server: string;
  /** The system identifier of the server that has admitted the login. */
  readonly system?: string;
  readonly error?: string;
}

/** Logs in from each running server as a subscription would. The password travels on standard input. */
export async function tryLogins(run: Import, servers: readonly Container[], password = ''): Promise<Attempt[]> {
  const login = [...psql, '--no-password', '--dbname', `${connectionString(run)} replication=database`];
  const command = ['sh', '-c', 'read -r PGPASSWORD; export PGPASSWORD; exec "$@"', 'sh', ...login];
  const attempt = async ({ container }: Container): Promise<Attempt> => {
    const engine = run.live.docker.engineOf(container);
    const session = { engine, container, end: run.end, variables: { PGOPTIONS: '' } };
    const program = { session, command: [...command, '--command', 'IDENTIFY_SYSTEM'] };
    const answer = await runProgram(program, `${password}\n`).catch(caught(UserError));
    if (answer instanceof InterruptedError) throw answer;
    return typeof answer === 'string'
      ? { server: container, system: answer.split('|')[0] ?? '' }
      : { server: container, error: messageOf(answer).replace(/^.*?psql: error: /, '') };
  };
  return Promise.all(servers.filter(({ status }) => status === 'running').map(attempt));
}

/**
 * Whether a login without a password, and perhaps without its role, got past pg_hba.conf. libpq may try twice, with and
 * without TLS, and then reports both.
 */
export function wasAskedToLogIn(error: string, role: string): boolean {
  const isAboutRole = (part: string) => part.includes(role) && !part.includes('pg_hba.conf');
  return error.includes('no password supplied') || error.split('connection to server').some(isAboutRole);
}

/** One sentence for each way in which logins have failed. */
export function loginProblems(run: Pick<Import, 'id' | 'address'>, failed: readonly Attempt[]): string[] {
  const refused = failed.filter(({ error = '' }) => error.includes('pg_hba.conf') || error.includes(readerName(run)));
  const others = failed.filter((attempt) => !refused.includes(attempt));
  const answered = others.filter(({ error = '' }) => error.includes('FATAL:'));
  const unreached = others.filter((attempt) => !answered.includes(attempt));
  const old = serverText(run.address);
  const sentence = (attempts: readonly Attempt[], text: (servers: string, cause: string) => string) =>
    attempts
      .slice(0, 1)
      .map(({ error = '' }) => terminalLine(text(attempts.map(({ server }) => server).join(', '), error)));
  const database = `"${run.address.database.replaceAll('"', '""')}"`;
  return [
    ...sentence(
      refused,
      (servers, cause) =>
        `${old} does not admit the import's temporary login from ${servers} (${cause}); for each server's address, put the line ` +
        `host ${database} ${readerName(run)} <address>/32 scram-sha-256 at the top of the old server's pg_hba.conf, and reload that server`,
    ),
    ...sentence(
      answered,
      (servers, cause) =>
        `${old} refuses a subscription's connection from ${servers} (${cause}); remove that cause, or ${moveByDump}`,
    ),
    ...sentence(
      unreached,
      (servers, cause) =>
        `${old} cannot be reached from ${servers} (${cause}); every server must reach it, because each can become the primary; ` +
        "see the old server's listen_addresses and its firewall",
    ),
  ];
}
