/**
 * Tries the libraries that every client's session loads. Our own sessions, and the login through the poolers
 * (scripts/access/sidecar-probes.ts), get in without them.
 */
import * as z from 'zod';
import type { Docker } from '../access/docker.js';
import { isUnanswered } from '../access/docker-errors.js';
import { readEach, sessionOptions, type OnUnknown, type Sql } from '../access/sql.js';
import { answeringServers, type ClusterView } from '../access/view.js';
import { runIn } from '../access/image/client.js';
import { postgresCommands } from '../access/ask-server.js';

/** ALTER ROLE ALL overrides the configuration files. pg_settings would show the override of our session. */
const query = `
  select wanted as name, coalesce(
    (select substr(entry, length(wanted) + 2) from pg_db_role_setting, unnest(setconfig) entry
      where setdatabase = 0 and setrole = 0 and starts_with(entry, wanted || '=')),
    (select setting from pg_file_settings where lower(name) = wanted order by seqno desc limit 1),
    '') as value
  from unnest(array['session_preload_libraries', 'local_preload_libraries']) wanted`;
const defaults = z.array(z.object({ name: z.string(), value: z.string() }));
/** Milliseconds; on a busy machine `docker exec` alone takes seconds. */
const loginDeadline = 30_000;

/** One problem for each server that a pooler leads to, and that ends the sessions of all clients at login. */
export async function readPreloadProblems(
  { docker, sql }: { readonly docker: Docker; readonly sql: Sql },
  { nodes, poolers = [] }: Pick<ClusterView, 'nodes' | 'poolers'>,
  deadline: number,
  onUnknown: OnUnknown,
): Promise<string[]> {
  const inUse = nodes.filter(({ container }) => poolers.some(({ to }) => to.includes(container)));
  const problems = await readEach(
    answeringServers({ nodes: inUse }),
    async ({ container, endpoint }) => {
      const set = defaults.parse(await sql.query(endpoint, query, { deadline })).filter(({ value }) => value !== '');
      if (set.length === 0) return [];
      const options = set.map(({ name, value }) => `-c ${name}=${value.replaceAll(/[\s\\]/g, '\\$&')}`);
      const login = postgresCommands.logIn(`${sessionOptions} ${options.join(' ')}`);
      const outcome = await runIn(docker, container, login, { deadline: loginDeadline });
      const { ok, problem } = outcome;
      if (isUnanswered(outcome)) throw new Error(problem);
      const settings = set.map(({ name, value }) => `${name} = '${value}'`).join(' and ');
      const fix = 'correct the setting, which is for all roles, or install the library';
      return ok ? [] : [`${container}: a login with ${settings} fails: ${problem}; ${fix}`];
    },
    onUnknown,
  );
  return problems.flat();
}
