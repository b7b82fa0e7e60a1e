import { describe, expect, it, vi } from 'vitest';
import { hookCluster } from '../../../../../cluster/container-definition.js';
import { doubtsOf } from '../../../../../cluster/settings/doubts.js';
import { parseSettings } from '../../../../../cluster/settings/sources.js';
import { recordFile } from '../../../../../scripts/access/image/paths.js';
import { messageOf } from '../../../../../scripts/lib/errors.js';
import { systemClock } from '../../../../../scripts/lib/clock.js';
import type { FakeSite } from '../../fake-site.js';
import { backup, FakeWorld } from '../../fake-world.js';

const heartbeat = 'SHOP_DB_HEARTBEAT_URL';
const url = 'https://receiver.example.com/ping/secret-token';

describe('the setting heartbeat', () => {
  const context = { prefix: 'shop-db', heartbeat };

  it('changes nothing but the declaration', () => {
    const without = hookCluster(parseSettings({ context: { prefix: 'shop-db' } }), 'image');
    expect(without).not.toHaveProperty('heartbeat');
    expect(hookCluster(parseSettings({ context }), 'image')).toEqual({ ...without, heartbeat });
  });

  it.each(['copy', 'shop', 'shop-db-west'])('does not pass to cluster %s of the same folder', (prefix) => {
    const environment = { PGRAFT_PREFIX: prefix, PGRAFT_HEARTBEAT: heartbeat, [heartbeat]: url };
    const settings = parseSettings({ context, environment });
    expect(hookCluster(settings, 'image')).not.toHaveProperty('heartbeat');
    expect(doubtsOf(settings)).toEqual([expect.stringContaining(`cluster ${prefix} makes no calls`)]);
  });

  it.each(['PGRAFT_HEARTBEAT_URL', 'PGRAFT_B_HEARTBEAT_URL'])('lets %s be set, which is no setting', (name) => {
    expect(() => parseSettings({ environment: { [name]: url } })).not.toThrow();
  });

  it.each([
    [true, 'true'],
    ['URL', '"URL"'],
    [url, '…'],
    [{ url }, '…'],
  ])('refuses %j, and shows it as %s', (value, shown) => {
    expect(() => parseSettings({ context: { heartbeat: value } })).toThrow(
      new RegExp(`^heartbeat = ${shown} \\(context of cdktf.json\\): not the name .* into that variable$`),
    );
  });
});

describe("the servers' URL", () => {
  const urlsOf = ({ servers }: FakeSite) =>
    servers.map(({ files }) => /"url":"(.*?)"/.exec(files.get(recordFile('heartbeat')) ?? '')?.[1]);

  async function deployed() {
    const world = new FakeWorld();
    const site = world.addCluster('shop-db', { heartbeat, backup });
    vi.stubEnv(heartbeat, ` ${url}\n`);
    await world.hook(site, 'version');
    expect(urlsOf(site)).toEqual([url, url, url]);
    return { world, site };
  }

  it('follows the variable, stays without it, and reaches a server that lacks it', async () => {
    const { world, site } = await deployed();
    vi.stubEnv(heartbeat, `${url}-2`);
    await world.start(site);
    vi.stubEnv(heartbeat, undefined);
    site.server(2).files.delete(recordFile('heartbeat'));
    await world.hook(site, 'version');
    expect(urlsOf(site)).toEqual(Array(3).fill(`${url}-2`));
  });

  it('is deleted with the setting', async () => {
    const { world, site } = await deployed();
    site.redeclare({ heartbeat: undefined });
    await world.hook(site, 'version');
    expect(site.servers.flatMap(({ files }) => [...files.values()]).join()).not.toContain('secret-token');
  });

  it('does not reach a standby cluster, which may have its own', async () => {
    const { world, site } = await deployed();
    const west = world.addStandby('west', site, { heartbeat });
    await world.hook(west, 'version');
    expect(urlsOf(west)).toEqual([undefined, undefined, undefined]);
    west.redeclare({ heartbeat: 'WEST_HEARTBEAT_URL' });
    vi.stubEnv('WEST_HEARTBEAT_URL', `${url}-west`);
    await world.hook(west, 'version');
    expect(urlsOf(west)).toEqual(Array(3).fill(`${url}-west`));
  });

  it.each(['secret-token', 'file:///secret-token', `${url}\nsecret-token`, 'https://[secret-token'])(
    'stays if the variable is %j, which the error does not show',
    async (text) => {
      const { world, site } = await deployed();
      vi.stubEnv(heartbeat, text);
      // it does not keep `start` from its repairs
      await world.start(site);
      const error = await world.hook(site, 'version').catch(messageOf);
      expect(error).toContain(`${heartbeat} is not a URL`);
      expect(error).not.toContain('secret-token');
      expect(urlsOf(site)).toEqual([url, url, url]);
    },
  );
});

describe('a deploy with a new URL', () => {
  /** @param reportAt gives the lines of the servers' report at each look, from the revision of their record */
  async function deploy(reportAt: (revision: number, look: number) => string) {
    const world = new FakeWorld();
    const site = world.addCluster('shop-db', { heartbeat, nodes: 1 });
    let looks = 0;
    site.rows.push([
      /pgraft-node\.heartbeat/,
      () => {
        const head = site.server(1).files.get(recordFile('heartbeat')) ?? '';
        const lines = reportAt((JSON.parse(head) as { revision: number }).revision, looks++);
        return [{ variable: heartbeat, head, report: `checked=1\ncaller=yes\n${lines}\n`, now: 1 }];
      },
    ]);
    vi.stubEnv(heartbeat, url);
    await world.hook(site, 'version');
    expect(world.notes.join()).not.toContain('secret-token');
    // the fake clock takes ever longer steps
    expect(systemClock.now()).toBeLessThan(60_000);
    return { world, site, said: world.notes.filter((note) => !note.startsWith(' ')), looks };
  }

  it('says that the first call has arrived, and a later deploy does not wait for one', async () => {
    const { world, site, said } = await deploy(
      (revision, look) => `revision=${revision}\n${look === 0 ? 'fault=a failover is not safe' : 'called=1'}`,
    );
    expect(said).toEqual(['✓ the first call of the heartbeat has arrived']);
    world.notes.length = 0;
    await world.hook(site, 'version');
    expect(world.notes).toEqual([]);
  });

  it('warns at once of a call that has failed, and so does a deploy that is repeated', async () => {
    const { world, site, said, looks } = await deploy((revision) => `revision=${revision}\nfailed=yes\nfault=404`);
    expect(said).toEqual([expect.stringMatching(`^warning: the first call .* has failed: 404.* URL in ${heartbeat}`)]);
    expect(looks).toBe(1);
    await world.hook(site, 'version');
    expect(world.notes.at(-1)).toContain('warning: the last call of the heartbeat has failed: 404');
  });

  it('says why no call is due', async () => {
    const { said } = await deploy((revision) => `revision=${revision}\nfault=no backup`);
    expect(said).toEqual([expect.stringContaining('warning: no call of the heartbeat is due yet: no backup.')]);
  });

  it.each<[string, (revision: number) => string]>([
    ['a call of the former URL', (revision) => `revision=${revision - 1}\ncalled=1`],
    ['a server of 0.4.0, which does not tell which URL it has called', () => 'called=1'],
    ['a query that fails', () => expect.unreachable()],
  ])('claims nothing, and does not fail, after %s', async (_, reportAt) => {
    const { said } = await deploy(reportAt);
    expect(said).toEqual([expect.stringContaining('warning: it is not known whether the first call')]);
  });
});
