/** R37: servers that exchange rows of the picture, beside released ones that disconnect at such a message. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { failoverSafety } from '../../scripts/status/failover.js';
import { problemsOf } from '../../scripts/status/health.js';
import { eventually } from '../support/eventually.js';
import { ensureImage } from '../support/image.js';
import { releasedImage } from '../support/released-image.js';
import { FaultCluster, FaultServer } from './fault-cluster.js';
import { pictureIsComplete, pictureOf } from './picture.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { openScripts, type Scripts } from './scripts-on.js';
import { stop } from './verbs/containers.js';
import { whole } from './verify.js';

const released = '7b03924';
const deadline = 120_000;
/** Milliseconds: longer than it takes until a link counts as broken. */
const watched = 10_000;
let cluster: FaultCluster;
let scripts: Scripts;
let current: string;

beforeAll(async () => {
  current = ensureImage();
  cluster = await FaultCluster.form(3, { image: await releasedImage(released) });
  scripts = openScripts(cluster);
  await whole(cluster, deadline);
}, 20 * 60_000);
saveLogsOfFailed('mixed-versions', () => cluster);
afterAll(() => {
  scripts.close();
  cluster.remove();
});

async function upgrade(server: FaultServer): Promise<void> {
  const place = { prefix: cluster.network.replace(/-network$/, ''), network: cluster.network, image: current };
  await stop(server).inject();
  server.node.removeContainer();
  FaultServer.declare(place, server.id, server.port, {}).node.create();
  await whole(cluster, deadline);
}

async function staysQuiet(upgraded: readonly FaultServer[]): Promise<void> {
  for (const until = Date.now() + watched; Date.now() < until;) {
    for (const server of upgraded) expect((await pictureOf(server)).broken).toEqual([]);
    expect(problemsOf(await scripts.view())).toEqual([]);
  }
  for (const server of cluster.servers) expect(await server.log()).not.toContain('peer connection from node');
}

it(
  'a roll breaks no link and no peer connection, and the status says what is not checked until it ends',
  async () => {
    const primary = await cluster.primary();
    const [one, other] = cluster.others(primary) as [FaultServer, FaultServer];
    const notChecked = { safe: true, unchecked: expect.stringContaining('it was not checked') as string };
    expect(failoverSafety(await scripts.view())).toMatchObject(notChecked);

    await upgrade(one);
    await upgrade(other);
    const involvesPrimary = ({ from, to }: { from: number; to: number }) => from === primary.id || to === primary.id;
    const unchecked = async () => (await pictureOf(one)).unchecked;
    await eventually('the standbys to know each other', unchecked, (links) => links.every(involvesPrimary), deadline);
    await staysQuiet([one, other]);
    expect(failoverSafety(await scripts.view())).toMatchObject(notChecked);

    await upgrade(primary);
    await staysQuiet(cluster.servers);
    await pictureIsComplete(await cluster.primary(), deadline);
    expect(failoverSafety(await scripts.view())).toEqual({ safe: true, reasons: [] });
  },
  8 * 60_000,
);
