/** Asks a server's PostgreSQL from inside its container, which needs neither a password nor a published port. */
import type { Docker } from './docker.js';
import { asSuperuser, sessionOptions } from './sql.js';
import { installed } from './image/paths.js';

/** A server that is `down` is known to have no PostgreSQL to ask. Any other failure leaves its state unknown. */
export type Answer<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly down: boolean; readonly problem: string };

// The superuser must not call a function that a database's owner has put in public. A session that waits for a lock
// would outlive a docker exec that timed out.
const options = `${sessionOptions} -c search_path=pg_catalog -c lock_timeout=5s`;

/** Begins a command that runs psql. */
export const withSession = ['env', `PGOPTIONS=${options}`, 'PGCLIENTENCODING=UTF8'];

const writable = ['--dbname=postgres', '--command=select writable from pgraft_get_cluster_status()'];
const schemaOnly = ['--username=postgres', '--schema-only', '--no-role-passwords', '--no-subscriptions'];

/** PostgreSQL's programs in a server's container, for runIn(). */
export const postgresCommands = {
  /** @param given the session's PGOPTIONS. @default - the server's own settings */
  logIn: (given?: string) => ({
    words: [...(given === undefined ? [] : ['env', `PGOPTIONS=${given}`]), ...asSuperuser, '--command', 'select 1'],
  }),
  isWritable: {
    words: ['env', `PGOPTIONS=${sessionOptions}`, 'psql', '--no-psqlrc', '--no-align', '--tuples-only', ...writable],
  },
  checkpoint: { words: [...asSuperuser, '--command', 'checkpoint'] },
  run: (statement: string) => ({ words: [...withSession, ...asSuperuser, '--command', statement] }),
  /** A base backup that goes nowhere. It prints each wrong checksum. @param rate in kB a second */
  readAll: (application: string, rate?: number) => ({
    words: [
      ...['env', `PGAPPNAME=${application}`, 'PGOPTIONS=-c lc_messages=C', 'sh', '-c', '"$@" 2>&1', 'sh'],
      ...['pg_basebackup', '--username=postgres', '--target=blackhole', '--wal-method=none', '--no-manifest'],
      ...['--checkpoint=fast', ...(rate === undefined ? [] : [`--max-rate=${rate}`])],
    ],
  }),
  analyze: {
    words: [...withSession, 'vacuumdb', '--username=postgres', '--all', '--analyze-only', '--missing-stats-only'],
  },
  dumpSchema: (version: number) => ({
    words: [...withSession, `${installed.programs}/${version}/bin/pg_dumpall`, ...schemaOnly],
  }),
  /** A script of bash that reads with askFunction. */
  asking: (...script: string[]) => ({ words: [...withSession, 'bash', '-c', ...script] }),
};

/**
 * The bash function `ask <database> <statement> [option of psql]`. PGDATABASE, because psql would take a name with = for a
 * connection string. It tries again on a full server, where other clients occupy even the superuser's reserved slots while
 * they log in.
 */
export const askFunction = String.raw`
  ask() {
    for _ in {1..40}; do
      { error=$(PGDATABASE=$1 psql -XAtq --username postgres --command "$2" $3 </dev/null 2>&1 >&3); } 3>&1 && return
      [[ $error == *'too many clients'* ]] || break
      sleep 0.05
    done
    printf '%s\n' "$error" >&2
    return 1
  }`;

/** Milliseconds; on a busy machine `docker exec` alone takes seconds. */
const deadline = 60_000;

/** A server that is starting or crashing may refuse the script, and accept connections a moment later. */
const attempts = 3;

/** Runs a psql script, possibly more than once. @throws UserError only when Docker itself does not answer */
export async function askServer(docker: Docker, container: string, script: string): Promise<Answer<string>> {
  const psql = [...withSession, ...asSuperuser, '--quiet', '--tuples-only', '--no-align', '--set', 'ON_ERROR_STOP=1'];
  for (let attempt = 1; ; attempt += 1) {
    const { ok, stdout, problem, timedOut } = await docker.exec(container, psql, { input: script, deadline });
    if (ok) return { ok, value: stdout };
    const down = await isDown(docker, container);
    if (timedOut === true) return { ok, down, problem: `it did not answer in ${deadline / 1000} s` };
    if (down || attempt === attempts) return { ok, down, problem };
  }
}

/** Whether PostgreSQL is stopped, starting or hung. False if that cannot be found out either. */
async function isDown(docker: Docker, container: string): Promise<boolean> {
  const { stdout, failure } = await docker.exec(container, ['pg_isready', '--timeout', '20'], { deadline });
  return /no response|rejecting connections/.test(stdout) || failure === 'absent' || failure === 'stopped';
}
