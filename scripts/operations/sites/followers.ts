/** Has the servers of a standby cluster follow the recorded archive. Every step can be interrupted and repeated. */
import { commandName } from '../../../base/commands.mjs';
import { declaredPolicy, hasRules } from '../../../cluster/access.js';
import type { Catalog } from '../../../cluster/catalog.js';
import { delaySeconds } from '../../../cluster/settings/standby.js';
import type { Docker } from '../../access/docker.js';
import { askState } from '../../access/node-state.js';
import { refreshSecrets } from '../../access/recover-secrets.js';
import type { Following } from '../../access/site.js';
import { systemClock } from '../../lib/clock.js';
import { UserError } from '../../lib/errors.js';
import { found, notYet, waitUntil, type ProbeResult } from '../../lib/wait.js';
import { finishFirstDeploy } from '../../state/deploy-record.js';
import { generateSecrets, placeholder, secretsPath, writeSecrets, type Secrets } from '../../state/secrets.js';
import { sizeText } from '../../status/format.js';
import { closeServers } from '../access/send.js';
import { archiveLines } from '../backups/backup-settings.js';
import { sendSizing } from '../machines/sizing.js';
import { seeLogs, sendSecrets, sendSettings, awaitAnswer } from '../shared/node-commands.js';
import { sendTlsAtOnce } from '../tls/apply.js';
import { awaitReplay, FaultyFollowerError } from './catch-up.js';
import { inheritAuthority, inheritPasswords } from './inherit-secrets.js';
import type { Standby } from './source-archive.js';
import { causesOf, onEach, runStep } from './node-steps.js';
import type { Tools } from '../shared/tools.js';
import { askStore } from '../backups/restore-data.js';

interface FollowOptions {
  readonly catalog: Catalog | undefined;
  /** Data that is no copy of the source, or a faulty one, is given up, and the source's secrets are read again. @default false */
  readonly replaces?: boolean;
}

/** Milliseconds. A restore or a replay that makes progress is waited for beyond them. */
const deadlines = { answer: 60_000, serving: 180_000, failing: 30_000 };

/** Returns when each server serves reads, or has said that it must be restored again. @throws UserError */
export async function followSource(
  cluster: Standby,
  following: Following,
  { catalog, replaces = false }: FollowOptions,
  tools: Tools,
): Promise<void> {
  const { prefix, nodes, reloadable } = cluster;
  const { docker, report } = tools;
  const servers = await Promise.all(
    nodes.map(async ({ container }) => ({ container, state: await awaitAnswer(container, docker) })),
  );
  const fresh = servers.filter(({ state }) => state.configured === 'no');
  const inherits = replaces || fresh.length > 0 || servers.some(({ state }) => state.follow?.copy !== following.copy);
  const stored = inherits ? await askStore('list-passwords', following.archive, cluster, docker) : undefined;
  await (stored === undefined
    ? sendTlsAtOnce(cluster, undefined, tools)
    : inheritAuthority(cluster, following.archive, stored, tools));
  if (fresh.length > 0) await sendSizing(cluster, docker, report);
  const empty = servers.filter(({ state }) => state.data === 'none');
  if (hasRules(declaredPolicy(catalog))) await closeServers(empty, docker);
  await Promise.all(nodes.map(async ({ container }) => sendSettings(container, { docker, reloadable })));
  const secrets = await ensureSecrets(prefix, docker);
  const order = { following, delay: delaySeconds(cluster.standbyOf), replaces };
  await Promise.all(nodes.map(async ({ container }) => sendSource(container, order, docker)));
  // not before the source, or they would look for a primary to clone
  await Promise.all(fresh.map(async ({ container }) => sendSecrets(container, { docker, secrets, nodes })));
  finishFirstDeploy(prefix);
  await report.step(`the servers follow archive ${following.archive.name}`, async (progress) =>
    Promise.all(nodes.map(async ({ container }) => awaitFollower(container, { ...tools, progress }))),
  );
  if (inherits && order.delay === 0) await replayArchive(cluster, tools);
  if (stored !== undefined) await inheritPasswords(prefix, stored, tools);
}

/** The data decides which passwords and client certificates are in force. */
async function replayArchive({ nodes }: Standby, { docker, report }: Tools): Promise<void> {
  const { failed } = await report.step('the servers get time to replay the archive', async (progress) =>
    onEach(nodes, async ({ container }) => awaitReplay(container, progress, docker)),
  );
  // awaitFollower() has warned of the others
  const late = failed.filter(({ error }) => !(error instanceof FaultyFollowerError));
  if (late.length > 0)
    report.note(
      `warning: this cluster may lack the source's latest passwords and client certificates: ${causesOf(late)}. ` +
        `If one has changed, run ${commandName('follow')} again when the servers have caught up`,
    );
}

/** The passwords of app and postgres are known once there is data. */
async function ensureSecrets(prefix: string, docker: Docker): Promise<Secrets> {
  const known = await refreshSecrets(docker, prefix);
  if (known !== undefined) return known;
  const secrets = {
    ...generateSecrets(),
    application_password: placeholder(),
    superuser_password: placeholder(),
    formed: true,
  };
  writeSecrets(secretsPath(prefix), secrets);
  return secrets;
}

interface Order {
  readonly following: Following;
  /** Seconds. */
  readonly delay: number;
  readonly replaces?: boolean;
}

/** It also resumes a replay that a promotion has paused. */
export async function sendSource(container: string, order: Order, docker: Docker): Promise<void> {
  const { following, delay, replaces = false } = order;
  const lines = [
    ...archiveLines(following.archive),
    `copy=${following.copy}`,
    `source=${following.source}`,
    `delay=${delay}`,
    ...(replaces ? ['replace=yes'] : []),
  ];
  if ((await runStep(container, ['follow', 'set'], docker, lines.join('\n'))) !== 'restart') return;
  // a primary archives its last WAL as it stops
  await docker.stop([container]);
  await docker.start([container]);
}

/** A server that must be restored again is a warning, because the deploy may be what that needs. */
export async function awaitFollower(
  container: string,
  { docker, report, progress }: Tools & { readonly progress: (line: string) => void },
): Promise<void> {
  const probe = async (): Promise<ProbeResult<string | undefined>> => {
    const answer = await askState(docker, container, deadlines.answer);
    if (!answer.asked) return notYet(answer.problem);
    const { phase, reason, message, follow } = answer.state;
    if (follow === undefined) throw new UserError(`${container} follows no archive; run ${commandName('follow')}`);
    if (follow.fault !== undefined || follow.lag !== undefined || follow.problem !== undefined)
      return found(follow.fault);
    const copied = follow.copied === undefined ? '' : ` (${sizeText(follow.copied)} so far)`;
    const seen = `${container}: ${message || phase}${copied}`;
    const fails = reason === 'crashing' ? [{ key: container, cause: seen, patience: deadlines.failing }] : [];
    return notYet(seen, { hindrances: fails, ...(fails.length === 0 && { moving: `${seen} ${follow.copied ?? 0}` }) });
  };
  const wait = {
    deadline: deadlines.serving,
    every: 300,
    fix: seeLogs(container, docker),
    clock: systemClock,
    progress,
  };
  const fault = await waitUntil(`${container} to serve reads`, probe, wait);
  if (fault !== undefined) report.note(`warning: ${container} serves no reads: ${fault}`);
}
