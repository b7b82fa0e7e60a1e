/** Debian's packages can be added to the image, although much of what their install scripts use was left out of it. */
import { spawnSync } from 'node:child_process';
import { afterAll, describe, expect, it } from 'vitest';
import { imageContext, imageTag } from '../../../cluster/image-tag.js';
import { eventually } from '../../support/eventually.js';
import { buildImage } from '../../support/image.js';
import { docker } from '../../support/node-container.js';

const root = `${import.meta.dirname}/../../..`;
const container = `pgpackages-${process.pid}`;
const packages = ['postgresql-17-cron', 'postgresql-17-pgvector'];

afterAll(() => {
  spawnSync('docker', ['rm', '--force', '--volumes', container]);
});

describe('an image with packages', () => {
  it('has their extensions, also one that is loaded at the start', async () => {
    const image = buildImage(imageTag(root, { packages }), () => [
      ...['--build-arg', `PACKAGES=${packages.join(' ')}`],
      imageContext(root),
    ]);
    const libraries = 'shared_preload_libraries=pg_cron';
    const script = `initdb --no-sync --pgdata=/tmp/data >/dev/null && exec postgres -D /tmp/data -c fsync=off -c ${libraries}`;
    const entry = ['--entrypoint', 'tini', image, '--', 'bash', '-c', script];
    docker(['run', '--detach', '--name', container, '--network', 'none', ...entry]);
    const accepts = () => spawnSync('docker', ['exec', container, 'pg_isready']).status;
    await eventually('the server to accept connections', accepts, (status) => status === 0, 30_000);
    const sql = (text: string) => docker(['exec', container, 'psql', '-XAtqc', text]).trim();
    sql('create extension pg_cron; create extension vector');
    expect(sql(`select cron.schedule('nightly', '0 3 * * *', 'vacuum')`)).toBe('1');
    expect(sql(`select '[3,0]'::vector <-> '[0,4]'::vector`)).toBe('5');
  });
});
