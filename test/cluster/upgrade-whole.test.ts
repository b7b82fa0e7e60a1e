/** A release's cluster with every feature of the walk that the release has, and with a standby cluster. The tests of each follow each other. */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { programVersion } from '../../base/version.mjs';
import { buildOptionsOf, companionContext, companionTag, patchArgumentsOf } from '../../cluster/image-tag.js';
import { logsOf } from '../support/docker-objects.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { buildImage, ensureImageFor } from '../support/image.js';
import { wholeProps } from '../support/lived-in/declaration.js';
import { featureNames, patchDate, type Feature } from './walk/features.js';
import { nothing, type Operation } from './walk/model.js';
import { deployReviewed, expectNoChange } from './walk/reviews.js';
import { Team } from './walk/team.js';
import { Walker } from './walk/walker.js';

vi.setConfig({ testTimeout: 20 * 60_000, hookTimeout: 45 * 60_000 });

interface Release {
  readonly version: string;
  readonly commit: string;
  readonly laterFeatures: readonly Feature[];
}

const releases: readonly Release[] = [
  { version: '0.4.0', commit: '242d6835', laterFeatures: [] },
  { version: '0.3.0', commit: '22943620', laterFeatures: ['patched', 'registry', 'heartbeat'] },
];

/** Of the package that the app has installed. A patch date builds every layer again, which takes longer than a job may. */
function buildPatchedImages({ app }: Team): void {
  const sources = join(app.directory, 'node_modules', 'pgraft-cluster');
  const settings = { packages: wholeProps().packages, patchDate };
  ensureImageFor(settings, sources);
  const options = buildOptionsOf(patchArgumentsOf(settings));
  for (const companion of ['pooler', 'exporter'] as const)
    buildImage(companionTag(companion, sources, settings), () => [...options, companionContext(companion, sources)]);
}

describe.each(releases)('a cluster of $version', ({ version, commit, laterFeatures }) => {
  const features = featureNames.filter((feature) => !laterFeatures.includes(feature));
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
    // a build blocks this process, so those of both versions come before the application's first write
    if (features.includes('patched')) buildPatchedImages(team);
    await team.app.withRelease(commit, async () => {
      if (features.includes('patched')) buildPatchedImages(team);
      await take('first-deploy', features);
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
    expect(await versionOf(await team.primary())).toBe(version);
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
});
