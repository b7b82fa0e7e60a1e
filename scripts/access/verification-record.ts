/**
 * Keeps the last result on the servers' volumes, so that every checkout sees it and it ends with the cluster. The file
 * is outside the data directory, so no clone or backup copies it.
 */
import type { Docker } from './docker.js';
import type { Live } from './open.js';
import { readEach, type OnUnknown } from './sql.js';
import { answeringServers, type ClusterView } from './view.js';
import { verificationSchema, type Verification } from './verification.js';
import { orUnanswered } from './server-volumes.js';

const path = '/var/lib/postgresql/cluster/verification.json';
const deadlines = { read: 5_000, write: 30_000 };

/** @returns the newest result that a server has; null if all that run say they have none; else undefined */
export async function readVerification(
  { sql }: Pick<Live, 'sql'>,
  view: ClusterView,
  deadline = deadlines.read,
  onUnknown?: OnUnknown,
): Promise<Verification | null | undefined> {
  if (sql === undefined) return undefined;
  const servers = answeringServers(view);
  const results = await readEach(
    servers,
    async ({ endpoint }) => {
      const options = { values: [path], deadline };
      const [row] = await sql.query(endpoint, 'select pg_read_file($1, true) as text', options);
      return typeof row?.['text'] === 'string' ? [verificationSchema.parse(JSON.parse(row['text']))] : [];
    },
    onUnknown,
  );
  const [newest] = results.flat().sort((a, b) => Date.parse(b.at) - Date.parse(a.at));
  // a new server has no result, so its answer does not stand for one that failed
  return newest ?? (servers.length > 0 && results.length === servers.length ? null : undefined);
}

/** `view` with the last result, so that its health includes it. */
export async function withVerification(live: Pick<Live, 'sql'>, view: ClusterView): Promise<ClusterView> {
  return { ...view, verification: await readVerification(live, view) };
}

/** @returns why no server took it; undefined if one did */
export async function saveVerification(docker: Docker, result: Verification): Promise<string | undefined> {
  const text = JSON.stringify(result);
  const problems = await Promise.all(result.servers.map(async (server) => writeOnVolume(docker, server, path, text)));
  return problems.includes(undefined) ? undefined : problems[0];
}

/** Replaces a file durably. @returns why that failed; undefined if it did not */
export async function writeOnVolume(docker: Docker, container: string, file: string, input: string) {
  const command = ['sh', '-ec', 'cat >"$1.new"; sync "$1.new"; mv "$1.new" "$1"; sync "${1%/*}"', 'sh', file];
  const { ok, problem } = await orUnanswered(docker.exec(container, command, { input, deadline: deadlines.write }));
  return ok ? undefined : problem;
}
