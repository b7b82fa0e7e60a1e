import { rmSync } from 'node:fs';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { imageTag } from '../../../../../cluster/image-tag.js';
import { loadSettings } from '../../../../../cluster/settings/load.js';
import { parseSettings } from '../../../../../cluster/settings/sources.js';
import { clusterDirectory, projectDirectory } from '../../../../../scripts/lib/paths.js';
import { findReleases, readPolicy, requestRelease } from '../../../../../scripts/operations/deploy/update-postgres.js';
import { causesOf } from '../../../../../scripts/plan/causes.js';
import type { ClusterChanges } from '../../../../../scripts/plan/changes.js';
import { withReleases } from '../../../../../scripts/plan/situation.js';
import type { ResourceChange } from '../../../../../scripts/plan/terraform-plan.js';
import { dockerAnswering, healthyView, withNode } from '../../fakes.js';

const base = 'debian:trixie-slim';
const [older, newer] = ['17.11-0+deb13u1', '17.12-0+deb13u1'] as const;
const policy = (installed: string, candidate: string) =>
  `postgresql-17:\n  Installed: ${installed}\n  Candidate: ${candidate}\n  Version table:\n *** ${candidate} 500\n`;

/** A docker that has `images`, and in whose containers apt prints `printed`, or fails. */
function fakeDocker(images: readonly string[], printed: string | undefined) {
  const lines: string[] = [];
  const docker = dockerAnswering((args) => {
    lines.push(args.join(' '));
    if (args[0] === 'image')
      return images.includes(args.at(-1) ?? '')
        ? '0a1b\n'
        : { exitCode: 1, stderr: 'Error response from daemon: No such image: x' };
    return printed ?? { exitCode: 100, stderr: 'E: Failed to fetch InRelease' };
  });
  return { docker, lines };
}

describe('npm run update-postgres', () => {
  const settings = parseSettings({});
  const built = imageTag(projectDirectory);

  it('queries apt in the image of the servers', async () => {
    const { docker, lines } = fakeDocker([built, base], policy(older, newer));
    expect(await findReleases(settings, docker)).toEqual({ installed: older, newest: newer });
    expect(lines.at(-1)).toContain(` ${built} `);
  });

  it('queries apt in the base image until the server image is built', async () => {
    const { docker, lines } = fakeDocker([base], policy('(none)', newer));
    expect(await findReleases(settings, docker)).toEqual({ installed: undefined, newest: newer });
    expect(lines.at(-1)).toContain(` ${base} `);
  });

  it.each([
    ['there is no image to look from', [], policy(older, newer), 'nothing was changed; deploy the cluster'],
    [
      "Debian's packages cannot be reached",
      [built],
      undefined,
      'E: Failed to fetch InRelease; see that containers reach',
    ],
    ['Debian has no PostgreSQL 17', [base], policy('(none)', '(none)'), 'have no PostgreSQL 17'],
    ['Debian does not know the package', [base], '', 'have no PostgreSQL 17'],
  ])('changes nothing and says so when %s', async (_, images, printed, message) => {
    const looking = findReleases(settings, fakeDocker(images, printed).docker);
    await expect(looking).rejects.toThrow(message);
    await expect(looking).rejects.toThrow('nothing was changed');
  });

  it('reads no version where apt has none', () => {
    expect(readPolicy(policy('(none)', newer))).toEqual({ installed: undefined, newest: newer });
  });
});

describe('a release that is asked for', () => {
  const prefix = 'unit-release';
  afterEach(() => {
    vi.unstubAllEnvs();
    rmSync(clusterDirectory(prefix), { recursive: true, force: true });
  });

  it('is kept with the cluster, and names another image', () => {
    vi.stubEnv('PGRAFT_PREFIX', prefix);
    vi.stubEnv('PGRAFT_POSTGRES_RELEASE', '');
    requestRelease(newer, prefix);
    expect(loadSettings(projectDirectory).postgresRelease).toBe(newer);
    const tags = [undefined, older, newer].map((postgresRelease) => imageTag(projectDirectory, { postgresRelease }));
    expect(new Set(tags).size).toBe(3);
  });

  it('is refused where a variable would win over it', () => {
    vi.stubEnv('PGRAFT_POSTGRES_RELEASE', older);
    expect(() => {
      requestRelease(newer, prefix);
    }).toThrow(
      `PGRAFT_POSTGRES_RELEASE is ${older}, which wins over the release that this command would choose: set it to ${newer}`,
    );
  });

  it.each(['17', '16.4', '18.1-1', '17.12 && true', '17.12;'])('%s is no release of PostgreSQL 17', (text) => {
    expect(() => parseSettings({ context: { postgresRelease: text } })).toThrow(
      /no release of PostgreSQL.* postgresql-17/,
    );
  });
});

describe('the plan', () => {
  const labelled = (release?: string) => ({
    labels: release === undefined ? [] : [{ label: 'pgraft.postgres', value: release }],
  });
  const causes = (before?: string, after?: string) =>
    causesOf({ before: labelled(before), after: labelled(after), unknown: {} } as unknown as ResourceChange);

  it('names the releases that were asked for', () => {
    expect(causes(older, newer)).toEqual([{ setting: 'postgresRelease', from: older, to: newer }]);
    expect(causes(newer, undefined)).toEqual([{ setting: 'postgresRelease', from: newer, to: 'unset' }]);
    expect(causes(newer, newer)).toEqual([]);
  });

  it.each([
    ['the release that runs, where none was asked for before', older, older],
    ['no change of release where the server has it already', newer, undefined],
  ])('names %s', (_, running, from) => {
    const view = healthyView(3);
    const [first] = view.nodes;
    if (first?.postgres.accepting !== true) throw new Error('the first server accepts connections');
    const live = withNode(view, 1, { postgres: { ...first.postgres, release: running } });
    const changes = { nodes: [{ id: 1, causes: causes(undefined, newer) }] } as unknown as ClusterChanges;
    const [node] = withReleases(changes, { kind: 'live', view: live }).nodes;
    expect(node?.causes).toEqual([{ setting: 'postgresRelease', from, to: newer }]);
  });
});
