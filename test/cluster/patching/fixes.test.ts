/** One edit brings newer packages to all three images. A colleague on Windows makes it. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { companionTag, imageTag } from '../../../cluster/image-tag.js';
import type { ClusterProject, Context } from '../../support/cluster-project.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { queryOnce } from '../../support/query.js';
import { docker, dockerLines, run } from '../../support/shell.js';
import { WrittenCluster } from '../../support/written-cluster.js';
import { moveToWindows, publishFixes } from './checkout.js';

const servers = ['primary', 'replica1', 'replica2'];
const poolers = ['rw', 'ro'];
const names = [...servers, ...poolers, 'exporter'];
/** Milliseconds for a deploy that builds every layer of three images. */
const buildDeadline = 20 * 60_000;

describe('a repository offers a newer OpenSSL, PgBouncer and ICU:', () => {
  let cluster: WrittenCluster;
  let project: ClusterProject;
  let patchDate: string | undefined;
  const context: Context = { pooler: true, exporter: true };

  const tagsOf = (settings: { patchDate?: string | undefined }) => [
    imageTag(project.directory, settings),
    companionTag('pooler', project.directory, settings),
    companionTag('exporter', project.directory, settings),
  ];
  const inEach = async (some: readonly string[], script: string) =>
    Promise.all(some.map(async (name) => docker('exec', project.container(name), 'sh', '-c', script)));
  const ids = async () => dockerLines('inspect', '--format', '{{.Id}}', ...names.map((one) => project.container(one)));
  const openSsl = async () => inEach(names, "dpkg-query --show --showformat='${Version}' libssl3t64");
  /** The modes and checksums of what the images take from the checkout without compiling it. */
  const ownFiles = async () =>
    inEach(
      ['primary', 'rw', 'exporter'],
      'files=$(find /usr/local /etc /usr/share -type f -regex "/usr/local/.*\\|.*pgraft[-_.].*" 2>/dev/null | sort) ' +
        '&& stat --format "%a %n" $files && grep -Il . $files | xargs sha256sum',
    );

  beforeAll(async () => {
    cluster = await WrittenCluster.open(context, {}, (opened) => {
      project = opened;
      publishFixes(project.directory);
    });
  }, buildDeadline);
  showLogsOfFailed(() => project);
  afterAll(async () => {
    if ((cluster as WrittenCluster | undefined) === undefined) return;
    const tags = [...tagsOf({}), ...tagsOf({ patchDate })];
    await cluster.close();
    // other images need their layers
    await run('docker', ['image', 'rm', '--no-prune', ...new Set(tags)]);
  });

  it('update-postgres names them in each image, and prints the edit', async () => {
    const { status, stdout, output } = await project.npm('update-postgres');
    expect(status, output).toBe(0);
    console.info(stdout);
    const newer = (users: string, name: string) =>
      new RegExp(`image of the ${users} .* have newer versions:\\n(  .*\\n)*  ${name} +\\S+ → \\S+\\+fix1\\n`);
    for (const users of ['servers', 'poolers', 'exporter']) expect(stdout).toMatch(newer(users, 'libssl3t64'));
    expect(stdout).toMatch(newer('poolers', 'pgbouncer'));
    patchDate = /set "patchDate": "(.+)" in the context of cdktf\.json/.exec(stdout)?.[1];
    expect(patchDate, stdout).toBeDefined();
  });

  it('without the edit nothing is replaced, also from a Windows drive', async () => {
    const [before, tags] = [await ids(), tagsOf({})];
    moveToWindows(project.directory);
    expect(tagsOf({})).toEqual(tags);
    await project.mustStart();
    expect(await ids()).toEqual(before);
    for (const version of await openSsl()) expect(version).not.toContain('+fix1');
  });

  it(
    'the edit replaces servers, poolers and exporter under writes, loses no row, and all run the new packages',
    async () => {
      const [before, files] = [await ids(), await ownFiles()];
      project.configure({ ...context, patchDate });
      const begun = performance.now();
      const { output } = await project.mustStart({}, { deadline: buildDeadline });
      console.info(`${(await cluster.gapSince(begun)).toFixed(0)} ms without a write at most`);
      expect(await cluster.missing()).toEqual([]);

      expect((await ids()).filter((id) => before.includes(id))).toEqual([]);
      for (const version of await openSsl()) expect(version).toMatch(/\+fix1$/);
      for (const help of await inEach(poolers, '/usr/sbin/pgbouncer --help'))
        expect(help).toContain('a fixed connection');
      expect(await ownFiles()).toEqual(files);
      const url = new URL((await project.npm('url', '--pooler')).stdout.trim());
      const [pool, login] = [
        { host: url.hostname, port: Number(url.port) },
        { user: url.username, password: decodeURIComponent(url.password), database: 'app' },
      ];
      expect(await queryOnce(pool, login, 'select from writes limit 1', [], 60_000)).toHaveLength(1);
      expect(output).toMatch(/warning: The new image has ICU 76\.99 and the servers have 76\.\d+,/);
      expect(output).not.toContain('has glibc');
    },
    buildDeadline,
  );

  it('afterwards nothing is newer or planned, and the status shows new images', async () => {
    const { stdout } = await project.npm('update-postgres');
    expect(stdout.match(/^No package in the image of the \w+/gm), stdout).toHaveLength(3);
    expect(stdout).not.toContain('patchDate');
    const [plan, status] = [await project.npm('plan'), await project.npm('status')];
    expect(plan.status, plan.output).toBe(0);
    expect(status.status, status.output).toBe(0);
    expect(status.stdout).toContain('Age of the images: servers 0 days, poolers 0 days, exporter 0 days');
  });

  it('a second edit on that day upgrades the packages again, instead of taking them from the cache', async () => {
    const stage = async (date: string) =>
      docker(
        ...['build', '--quiet', '--force-rm', '--target', 'patched', '--build-arg', `PATCH_DATE=${date}`],
        `${project.directory}/images/exporter`,
      );
    const layers = async (image: string) => dockerLines('inspect', '--format', '{{join .RootFS.Layers "\\n"}}', image);
    const [same, second] = [await layers(await stage(patchDate ?? '')), await stage(`${patchDate ?? ''}.2`)];
    const other = await layers(second);
    await docker('image', 'rm', second);
    // the deploy builds the three images at once, so without BuildKit each may have a layer of its own for that stage
    const deployed = await Promise.all(tagsOf({ patchDate }).map(async (tag) => (await layers(tag))[same.length - 1]));
    expect(deployed).toContain(same.at(-1));
    expect(other).toHaveLength(same.length);
    expect(deployed).not.toContain(other.at(-1));
  });
});
