/** An application that writes all the time, and knows which rows were acknowledged. */
import { expect } from 'vitest';
import { eventually, wide } from '../eventually.js';
import { missingOn } from '../missing-rows.js';
import { readUrl, type Login } from '../primary-connection.js';
import { WriteLoad } from '../write-load.js';
import { longestGap } from '../write-record.js';
import type { Pipeline } from './pipeline.js';

/** Milliseconds without a write that a cancelled job may cause. */
export const promisedGap = 60_000;
/** Rows, three seconds of them: Docker goes on with a stop that a dead job has asked for, so the first one proves nothing. */
const steady = 30;

export class Client {
  private constructor(
    private readonly pipeline: Pipeline,
    private readonly load: WriteLoad,
    private readonly login: Login,
  ) {}

  static async begin(pipeline: Pipeline): Promise<Client> {
    const { login } = readUrl(await pipeline.must('url'));
    const patience = { connect: 10_000, statement: 10_000 };
    const endpoints = pipeline.ground.servers;
    const load = await WriteLoad.begin({ endpoints, login, clients: 1, pace: 100, retry: 200, patience });
    return new Client(pipeline, load, login);
  }

  /** Waits until it writes steadily. @returns the milliseconds of the longest time without a write from `since` on */
  async awaitWrites(since: number): Promise<number> {
    const { load } = this;
    const wanted = load.acknowledged + steady;
    const look = () => ({ lacking: wanted - load.acknowledged, errors: [...load.failures] });
    await eventually('writes', look, ({ lacking }) => lacking <= 0, promisedGap + 15_000);
    return longestGap(load.acknowledgedWrites(), since, performance.now());
  }

  /** Writes go on, and each of so many servers has every acknowledged row once. */
  async expectRows(count: number): Promise<void> {
    const { load, login } = this;
    await this.awaitWrites(performance.now());
    const acknowledged = load.acknowledgedWrites();
    const servers = await this.pipeline.engines.servers();
    expect(servers.map(({ name }) => name)).toHaveLength(count);
    const missing = async () =>
      (await Promise.all(servers.map(async (server) => missingOn(server, acknowledged, load, login)))).flat();
    await eventually('each acknowledged row on each server', missing, (found) => found.length === 0, wide);
  }

  async end(): Promise<void> {
    await this.load.end();
  }
}
