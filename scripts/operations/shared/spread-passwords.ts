/** Keeps the passwords of app and postgres, and their history, equal on all servers. Callers hold the cluster's lock. */
import type { Report } from '../../lib/report.js';
import type { ChosenSecrets } from '../../access/choose-secrets.js';
import type { Docker } from '../../access/docker.js';
import {
  passwordFields,
  passwordHistory,
  type HeldSecrets,
  type PasswordHistory,
  type StoredRole,
} from '../../access/held-secrets.js';
import { cacheSecrets, recoverFromServers } from '../../access/recover-secrets.js';
import { readServerRecords, writeServerRecord } from '../../access/server-records.js';
import { runIn } from '../../access/image/client.js';
import { snippets } from '../../access/image/snippets.js';

const deadline = 30_000;
const lists = ['app', 'postgres', 'others'] as const;

/**
 * Puts `passwords` at the head of the history, on a majority of the servers. None is ever dropped: the passwords of
 * declared roles may be derived from it.
 *
 * @throws RecordsUnansweredError
 */
export async function recordPasswords(
  prefix: string,
  docker: Docker,
  passwords: Partial<PasswordHistory>,
): Promise<void> {
  const before = (await readServerRecords(prefix, docker)).get(passwordHistory);
  const merged = (list: keyof PasswordHistory) => [...new Set([...(passwords[list] ?? []), ...(before?.[list] ?? [])])];
  await writeServerRecord(prefix, docker, passwordHistory, {
    app: merged('app'),
    postgres: merged('postgres'),
    others: merged('others'),
  });
}

/**
 * Gives the passwords in force to the running servers that are new, were away, or have them in a damaged file. Changes
 * nothing where all agree.
 *
 * @param withoutPrimary roles whose chosen password is known to be in force, although no primary can confirm it
 * @returns undefined if no running server has secrets
 * @throws UserError when the servers do not answer, or a majority cannot be written
 */
export async function spreadPasswords(
  prefix: string,
  { docker, report }: { readonly docker: Docker; readonly report: Pick<Report, 'note'> },
  withoutPrimary: readonly StoredRole[] = [],
): Promise<ChosenSecrets | undefined> {
  const chosen = await recoverFromServers(docker, prefix);
  if (chosen === undefined) return undefined;
  const { secrets, history, servers } = chosen;
  cacheSecrets(prefix, secrets, { creates: secrets.formed });
  // first, because a file that is replaced may have the only copy of a former password
  if (lacksHistory(chosen)) await recordPasswords(prefix, docker, history);
  const update = async (server: HeldSecrets) => {
    const [{ container }, outdated] = [server, outdatedOn(server, chosen, withoutPrimary)];
    if (outdated.length === 0) return;
    const input = outdated.map((field) => `${field}=${secrets[field]}\n`).join('');
    const { ok, problem } = await runIn(docker, container, snippets.replaceSecrets, { input, deadline });
    if (!ok) report.note(`warning: ${container} keeps an outdated password in a file: ${problem}`);
  };
  await Promise.all(servers.map(update));
  return chosen;
}

/** Whether spreadPasswords() would change no server. Pure. */
export function arePasswordsSpread(chosen: ChosenSecrets): boolean {
  return !lacksHistory(chosen) && chosen.servers.every((server) => outdatedOn(server, chosen).length === 0);
}

function lacksHistory({ history, servers }: ChosenSecrets): boolean {
  const hasChanged = history.app.length > 1 || history.postgres.length > 1 || history.others.length > 0;
  const differs = (server: HeldSecrets) =>
    lists.some((list) => JSON.stringify(server.history?.[list]) !== JSON.stringify(history[list]));
  return hasChanged && servers.some(differs);
}

/** The passwords that a server has to be sent. */
function outdatedOn(
  { files }: HeldSecrets,
  { secrets, confirmed }: ChosenSecrets,
  withoutPrimary: readonly StoredRole[] = [],
) {
  // an empty server gets all secrets at once
  if (files.replication_password === undefined && files.raft_key === undefined) return [];
  return [...new Set([...confirmed, ...withoutPrimary])]
    .map((role) => passwordFields[role])
    .filter((field) => files[field]?.isIntact !== true || files[field].lines[0] !== secrets[field]);
}
