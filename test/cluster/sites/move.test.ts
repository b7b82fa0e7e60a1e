/** Two sites of three servers, under writes: there and back by planned promotions. The tests follow each other. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { byDepth } from '../../support/depth.js';
import { docker } from '../../support/shell.js';
import type { WriteLoad } from '../../support/write-load.js';
import { longestGap } from '../../support/write-record.js';
import { expectOneWriter, otherSite, TwoSites, type SiteName } from './two-sites.js';

vi.setConfig({ testTimeout: 80 * 60_000, hookTimeout: 10 * 60_000 });

const { megabytes, trips } = byDepth({
  small: { megabytes: [100], trips: 1 },
  full: { megabytes: [100, 2048], trips: 3 },
});
const longestPause = 20_000;

let sites: TwoSites;
let load: WriteLoad | undefined;

beforeAll(async () => {
  sites = await TwoSites.open({ roles: { shop: {} }, databases: { shop: { owner: 'shop' } } });
  await sites.sql('east', 'create table filler (id bigint generated always as identity primary key, text text)');
});
afterAll(async () => {
  await load?.end();
  await sites.close();
});

it('a deploy makes a standby cluster that serves the rows and the logins of its source', async () => {
  await sites.sql('east', "insert into filler (text) values ('first')");
  await sites.archive('east');
  sites.forgetFolder();
  sites.declare('west', sites.standby('west'));
  expect((await sites.app.review()).output).toContain(`as a standby of cluster ${sites.prefix('east')}`);
  await sites.mustDeploy('west', sites.standby('west'));
  await sites.awaitAnswer('west', 'select text from filler', 'first');
  expect(await sites.must('west', 'status')).toMatch(/lag 0s[^]*Cluster is healthy: a standby of cluster/);
  const loginOf = async (site: SiteName) => (await sites.url(site, '--role', 'shop')).split('@')[0];
  expect(await loginOf('west')).toBe(await loginOf('east'));
  expect((await sites.app.review()).status).toBe(0);
});

it('standbyOf takes no data from a cluster that accepts writes', async () => {
  const before = await sites.app.servers(sites.prefix('east'));
  sites.declare('east', sites.standby('east'));
  expect((await sites.app.review()).output).toContain('standbyOf does nothing, because the cluster accepts writes');
  await sites.mustDeploy('east', sites.standby('east'));
  const refused = await sites.command('east', 'follow');
  expect([refused.status, refused.stderr]).toEqual([3, expect.stringContaining('Dangerous')]);
  expect(await sites.app.servers(sites.prefix('east'))).toEqual(before);
  expect(await sites.sql('east', 'select count(*) from filler')).toBe('1');
});

it.each(megabytes)('moves %i MB there and back, with every acknowledged write', async (size) => {
  const rows = 'insert into filler (text) select repeat(md5(n::text), 31) from generate_series(1, 45000) n';
  while (Number(await sites.sql('east', "select pg_database_size('app') >> 20")) < size) await sites.sql('east', rows);
  const writes = (load ??= await sites.beginWrites());
  const pauses: number[] = [];
  for (let move = 0; move < 2 * trips; move += 1) {
    const target = move % 2 === 0 ? 'west' : 'east';
    const began = performance.now();
    sites.forgetFolder();
    console.info((await sites.must(target, 'promote')).split('\n\n')[0]);
    await expectOneWriter(target, writes, began);
    pauses.push(Math.round(longestGap(writes.acknowledgedWrites(), began, performance.now())));
    await sites.expectAllWrites(target, writes);
    await sites.must(target, 'verify');
    await sites.must(otherSite(target), 'follow');
  }
  console.info(`${size} MB, pauses in ms: ${pauses.join(', ')}`);
  expect(Math.max(...pauses)).toBeLessThanOrEqual(longestPause);
});

it('the promoted cluster fails over, and its code still has nothing to deploy', async () => {
  const primary = await sites.app.primary(sites.prefix('east'));
  expect((await sites.command('east', 'promote')).stderr).toContain('nothing to promote');
  await docker('kill', primary);
  await sites.must('east', 'start');
  if (load !== undefined) await sites.expectAllWrites('east', load);
  expect((await sites.app.review()).status).toBe(0);
});
