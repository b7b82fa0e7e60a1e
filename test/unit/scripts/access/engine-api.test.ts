import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { engineSocket, listThroughApi } from '../../../../scripts/access/engine-api.js';

const filters = 'filters={"label":["pgraft.cluster=shop"]}';
const whole: Readonly<Record<string, unknown>> = {
  [`/containers/json?all=1&${filters}`]: [{ Id: 'a' }, { Id: 'b' }],
  '/containers/a/json': { Name: '/shop-primary' },
  '/containers/b/json': { Name: '/shop-replica1' },
  [`/volumes?${filters}`]: { Volumes: [{ Name: 'shop-2' }, { Name: 'shop-1' }] },
  '/networks': [
    { Name: 'shop-net', Id: 'n', Labels: { 'pgraft.cluster': 'shop' } },
    { Name: 'host', Id: 'h', Labels: null },
  ],
};

/** @param answers by path; the others are not found */
async function listOf(answers: typeof whole) {
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-api-'));
  const server = createServer(({ url = '' }, response) => {
    const answer = answers[decodeURIComponent(url)];
    response.writeHead(answer === undefined ? 404 : 200).end(JSON.stringify(answer ?? { message: 'not found' }));
  });
  onTestFinished(() => {
    server.close();
    rmSync(directory, { recursive: true });
  });
  const path = join(directory, 'engine.sock');
  await once(server.listen(path), 'listening');
  return listThroughApi(path, 'shop');
}

describe("a listing through the engine's API", () => {
  it('has the containers and volumes of the cluster, and all networks', async () => {
    expect(await listOf(whole)).toEqual({
      inspected: '[{"Name":"/shop-primary"},{"Name":"/shop-replica1"}]',
      volumes: ['shop-1', 'shop-2'],
      networks: [
        ['shop-net', 'n', 'shop'],
        ['host', 'h', ''],
      ],
    });
  });

  it.each(Object.keys(whole))('is left to the docker command when %s fails', async (path) => {
    expect(await listOf({ ...whole, [path]: undefined })).toBeUndefined();
  });

  it('never says that there is no container', async () => {
    expect(await listOf({ ...whole, [`/containers/json?all=1&${filters}`]: [] })).toBeUndefined();
  });

  it('is only for an engine with a socket', () => {
    expect(engineSocket({ DOCKER_HOST: 'unix:///some/engine.sock' })).toBe('/some/engine.sock');
    expect(engineSocket({ DOCKER_HOST: 'tcp://localhost:2376' })).toBeUndefined();
  });
});
