import { describe, expect, it, onTestFinished } from 'vitest';
import { lineReport } from '../../../scripts/lib/report.js';
import { problemsOf } from '../../../scripts/status/health.js';
import { loadOf } from '../../../scripts/verify/load.js';
import { verifyCluster } from '../../../scripts/verify/verify-cluster.js';
import { eventually } from '../../support/eventually.js';
import { ensureCompanionImage } from '../../support/image.js';
import { docker, mustRun } from '../../support/shell.js';
import { checkpointAll } from '../diverge.js';
import type { FaultCluster, FaultServer } from '../fault-cluster.js';
import {
  accounts,
  countAccounts,
  createAccounts,
  deadline,
  moveAccounts,
  routeStatus,
  settings,
  switchOver,
} from '../newer-pages.js';
import { says } from '../says.js';
import { openScripts, type Scripts } from '../scripts-on.js';
import { failCheckpoints } from '../verbs/checkpoints.js';
import { kill, start } from '../verbs/containers.js';
import { blockStreaming } from '../verbs/network.js';
import { whole } from '../verify.js';
import { asSuperuser } from '../write-alone.js';
import { becomesTrue, ownCluster, replaced, writeSegment } from './own-cluster.js';

const three = ownCluster('own-wal', { settings });

/** A pooler for reads. @returns a wait until it leads to a server, which gives all routes that it has had */
async function startPooler({ network, names }: FaultCluster) {
  const image = ensureCompanionImage('pooler');
  // by its name, the next run removes that of a killed one
  const place = ['--name', `${network}-pooler`, '--network', network];
  const id = await docker('run', '--detach', ...place, '--env', 'PGRAFT_POOLER=standby', image);
  onTestFinished(async () => {
    await docker('rm', '--force', '--volumes', id);
  });
  const input = `password=unused\n${names.map((name) => `server=${name}\n`).join('')}`;
  const configure = async () =>
    mustRun('docker', ['exec', '--interactive', id, 'pgraft-pooler', 'configure'], { input });
  await eventually('the pooler to run', configure, Boolean, deadline);
  const routes = async () => (await mustRun('docker', ['logs', id])).output.match(/leads to .*/g)?.join() ?? '';
  return async ({ container }: FaultServer) =>
    eventually(`a route to ${container}`, routes, (seen) => seen.includes(container), deadline);
}

function scriptsOn(cluster: FaultCluster): Scripts {
  const scripts = openScripts(cluster);
  onTestFinished(() => {
    scripts.close();
  });
  return scripts;
}

async function verify({ live }: Scripts, lines: string[] = []) {
  const report = lineReport((line) => lines.push(line));
  return verifyCluster(live, { report, end: new AbortController().signal, load: loadOf({}) });
}

/** Accounts that every server has on disk. @returns a segment that recovery will need, and that lies before later changes */
async function prepare(): Promise<string> {
  const { primary, one, other } = three();
  await createAccounts(primary);
  await checkpointAll(primary, [one, other]);
  await writeSegment(primary, 1);
  return writeSegment(primary, 2);
}

/** Deposes the primary, whose replay then stays at `segment` until it may stream. */
async function deposeDamaged(former: FaultServer, next: FaultServer, segment: string): Promise<void> {
  await former.onVolume(`printf damaged | dd of=${segment} bs=1 seek=48 conv=notrunc status=none`);
  await blockStreaming(former).inject();
  const since = new Date();
  await former.query('SELECT pgraft_transfer_leadership($1)', [next.id], undefined, deadline);
  await says(former, `follows node ${next.id}`, since, deadline);
}

describe('R48: a former primary whose WAL is damaged', () => {
  it('gets no reads, but votes; verify waits until it has fetched that WAL again', async () => {
    const { cluster, primary, one, other } = three();
    const scripts = scriptsOn(cluster);
    const segment = await prepare();
    await moveAccounts(cluster, primary);
    await deposeDamaged(primary, one, segment);
    await becomesTrue(primary, "(SELECT role = 'standby' FROM pgraft_get_cluster_status())", deadline);

    expect.soft(await countAccounts(primary)).toBe('57P03');
    for (const path of ['/replica', '/read-only', '/health'])
      expect.soft(await routeStatus(primary, path), path).toBe(503);
    expect
      .soft(problemsOf(await scripts.view()).join())
      .toContain(`${primary.container}: this server admits no application`);
    const leadsTo = await startPooler(cluster);
    await leadsTo(other);

    const since = new Date();
    await kill(one).inject();
    await says(other, 'leads, in term', since, deadline);
    await start(one);
    await becomesTrue(one, "(SELECT role IN ('primary', 'standby') FROM pgraft_get_cluster_status())", deadline);
    await asSuperuser(await cluster.primary(), 'INSERT INTO note VALUES (3)');
    expect(await leadsTo(other)).not.toContain(primary.container);
    expect(await countAccounts(primary)).toBe('57P03');

    const verification = verify(scripts);
    await becomesTrue(
      primary,
      "EXISTS (SELECT FROM pg_stat_activity WHERE query ~ 'as reached' AND pid <> pg_backend_pid())",
    );
    await blockStreaming(primary).heal();
    expect(await verification).toMatchObject({ findings: [], gaps: [] });
    expect(await countAccounts(primary)).toBe(accounts);
    expect(await routeStatus(primary, '/replica')).toBe(200);
    await leadsTo(primary);
    expect(await primary.log()).not.toContain(replaced);
  });

  it('is awaited by verify also while PostgreSQL accepts no login', async () => {
    const { cluster, primary, one } = three();
    // before the promotion, so that PostgreSQL does not call it consistent
    const segment = await prepare();
    await failCheckpoints(one).inject();
    await switchOver(cluster, one);
    await moveAccounts(cluster, one);
    await deposeDamaged(one, primary, segment);
    await failCheckpoints(one).heal();

    const lines: string[] = [];
    const verification = verify(scriptsOn(cluster), lines);
    await eventually(
      'verify to wait',
      () => lines.join(),
      (said) => said.includes(`${one.container} replays`),
      30_000,
    );
    await blockStreaming(one).heal();
    expect(await verification).toMatchObject({ findings: [], gaps: [] });
  });

  it('is cloned if a missing segment hides changes that no other server has', async () => {
    const { cluster, primary } = three();
    const segment = await prepare();
    await moveAccounts(cluster, primary);
    const senders = await asSuperuser(primary, "SELECT string_agg(pid::text, ' ') FROM pg_stat_replication");
    const inApp = ['\\c app', 'SET synchronous_commit = local'];
    const changes = ['DELETE FROM account', 'VACUUM account'];
    await asSuperuser(primary, ...inApp, `\\! kill -STOP ${senders}`, ...changes);
    await kill(primary).inject();
    await primary.onVolume(`rm ${segment}`);
    await asSuperuser(await cluster.primary(), 'INSERT INTO note VALUES (3)');

    await start(primary);
    expect(await eventually('an answer', async () => countAccounts(primary), Number.isInteger, 2 * deadline)).toBe(
      accounts,
    );
    await whole(cluster, deadline);
    expect(await primary.log()).toContain(replaced);
  });
});
