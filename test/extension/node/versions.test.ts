/** The images of both major versions of PostgreSQL, on one volume; and where the packages of 18 come from. */
import { afterEach, expect, it } from 'vitest';
import { imageContext } from '../../../cluster/image-tag.js';
import { projectDirectory } from '../../../scripts/lib/paths.js';
import { ensureImageFor } from '../../support/image.js';
import { docker, NodeContainer } from '../../support/node-container.js';
import { run } from '../../support/shell.js';
import { awaitWritable, formAlone } from './one-server.js';

const images = new Map([17, 18].map((postgresVersion) => [postgresVersion, ensureImageFor({ postgresVersion })]));

function serverOf(version: number): NodeContainer {
  const place = { prefix: `pgtest-${process.pid}-versions`, network: 'bridge', image: images.get(version) ?? '' };
  return new NodeContainer({ place, name: 'primary', id: 1, options: ['--no-healthcheck'] });
}

afterEach(() => {
  serverOf(17).dispose();
});

it('the data of 18 fails the trial of 17, is refused by its server, and stays whole', async () => {
  const [own, other] = [18, 17];
  const [server, stranger] = [serverOf(own), serverOf(other)];
  await formAlone(server);
  server.sql('create table kept as select generate_series(1, 100) as id');
  server.removeContainer();
  const inVolume = ['run', '--rm', '--network', 'none', '--volume', `${server.volume}:/var/lib/postgresql:ro`];
  const image = images.get(other) ?? '';
  const sums = () =>
    docker([...inVolume, '--entrypoint', 'sh', image, '-c', 'find . -type f -exec md5sum {} + | sort']);
  const before = sums();
  const refusal = `the volume has data of PostgreSQL ${own}, which PostgreSQL ${other} cannot read`;

  const trial = await run('docker', [...inVolume, image, 'try-settings']);
  expect(trial).toMatchObject({ status: 1, stderr: expect.stringContaining(refusal) as unknown });
  stranger.create();
  expect((await stranger.reaches({ phase: 'refused', data: 'present' }))['message']).toContain(refusal);
  stranger.removeContainer();
  expect(sums()).toBe(before);

  server.create();
  await awaitWritable(server);
  expect(server.sql('select count(*) from kept')).toBe('100');
});

it('the image of 18 runs the data of 17 as 17', async () => {
  const [before, after] = [serverOf(17), serverOf(18)];
  await formAlone(before);
  before.removeContainer();
  after.create();
  await awaitWritable(after);
  expect(after.sql('show server_version')).toMatch(/^17\./);
});

it('installs a package for both versions, and fails for one that 18 lacks', () => {
  const image = ensureImageFor({ postgresVersion: 18, packages: ['less', 'postgresql-client-18'] });
  const installed = docker(['run', '--rm', '--entrypoint', 'apt-mark', image, 'showmanual']).split('\n');
  expect(installed).toEqual(expect.arrayContaining(['less', 'postgresql-client-17', 'postgresql-client-18']));
  expect(() => ensureImageFor({ postgresVersion: 18, packages: ['postgresql-17-pgvector'] })).toThrow(
    'The packages cannot be installed: postgresql-18-pgvector',
  );
}, 600_000);

it("the build of 18 fails if the PostgreSQL project's repository cannot be reached", async () => {
  const options = ['--force-rm', '--target', 'base', '--add-host', 'apt.postgresql.org:127.0.0.1'];
  const build = ['build', '--no-cache', ...options, '--build-arg', 'PG_MAJOR=18', imageContext(projectDirectory)];
  const { status, output } = await run('docker', build, { deadline: 150_000 });
  expect(output).toContain('PostgreSQL 18 comes from apt.postgresql.org, which cannot be read');
  expect(status).not.toBe(0);
});
