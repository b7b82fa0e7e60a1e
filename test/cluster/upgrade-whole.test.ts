/** A cluster of 0.3.0 with every feature of the walk that this release has, and with a standby cluster. The tests follow each other. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { programVersion } from '../../base/version.mjs';
import { logsOf } from '../support/docker-objects.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { featureNames, type Feature } from './walk/features.js';
import { nothing, type Operation } from './walk/model.js';
import { deployReviewed, expectNoChange } from './walk/reviews.js';
import { Team } from './walk/team.js';
import { Walker } from './walk/walker.js';

vi.setConfig({ testTimeout: 20 * 60_000, hookTimeout: 25 * 60_000 });

const released = '22943620';
const laterFeatures: readonly Feature[] = ['patched', 'registry', 'heartbeat'];

let team: Team;
let walker: Walker;
let releasedBackups: string[];

/** After each step, the walker checks the features, the logins, and every acknowledged row on every server. */
const take = async (operation: Operation, toggles: readonly Feature[] = []) =>
  walker.take({ operation, toggles, folder: operation === 'first-deploy' ? 'missing' : 0 }, operation);
const backups = async () => (await team.must('backups')).match(/^\d{8}-\d{6}F\S*/gm) ?? [];
const versionOf = async (server: string) => team.sqlIn('app', server)('select pgraft_get_cluster_version()');

beforeAll(async () => {
  team = await Team.open(nothing);
  walker = new Walker(team);
  await team.app.withRelease(released, async () => {
    await take(
      'first-deploy',
      featureNames.filter((feature) => !laterFeatures.includes(feature)),
    );
    await take('second-site');
    releasedBackups = await backups();
  });
});
showLogsOfFailed(() => ({ logs: async () => logsOf(`name=${team.app.prefix}`) }));
afterAll(async () => {
  await (walker as Walker | undefined)?.end();
  await (team as Team | undefined)?.close();
});

it('is upgraded as the reviews say while an application writes, and keeps its rows, features and logins', async () => {
  expect(await versionOf(await team.primary())).toBe('0.3.0');
  const before = walker.acknowledgedWrites();
  for (const site of ['east', 'west'] as const) {
    await deployReviewed(team, { site });
    await expectNoChange(team, site);
  }
  expect(walker.acknowledgedWrites()).toBeGreaterThan(before);
  const servers = await team.servers();
  expect(await Promise.all(servers.map(versionOf))).toEqual(servers.map(() => programVersion()));
  team.keepFolder();
  await take('look');
  expect(team.findings).toEqual([]);
});

it('comes back after the loss of both sites, from a backup that the release has made', async () => {
  expect(releasedBackups).not.toEqual([]);
  expect(await backups()).toEqual(releasedBackups);
  await take('lose-all');
  expect(team.findings).toEqual([]);
});
