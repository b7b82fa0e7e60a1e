import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { localEngine, openEngines } from '../../../../scripts/access/engines.js';
import { isBusy, Patience, type Watcher } from '../../../../scripts/access/patience.js';
import { openSql } from '../../../../scripts/access/sql.js';

const endpoint = { host: '127.0.0.1', port: 1 };
const limits = { slow: 60_000, notable: 0, full: 0, recheck: 1, silent: 60_000 };
const never = new Promise<never>(() => undefined);

function watcherOf(isAlive: boolean) {
  return { isAlive: vi.fn<Watcher['isAlive']>().mockResolvedValue(isAlive), onSlow: vi.fn<Watcher['onSlow']>() };
}

describe('a query that is past its deadline', () => {
  it('is waited for while the server shows signs of life, which is said once', async () => {
    const watcher = watcherOf(true);
    const patience = new Patience(watcher, limits);
    const answer = vi.waitUntil(() => watcher.isAlive.mock.calls.length >= 3, 30_000);
    await expect(patience.wait(endpoint, 1, answer)).resolves.toBe(true);
    expect(watcher.onSlow.mock.calls).toEqual([[endpoint, limits.slow]]);
    expect([endpoint, { ...endpoint, port: 2 }].map((one) => patience.wasSlow(one))).toEqual([true, false]);
  });

  it('is given up when the signs end', async () => {
    const watcher = watcherOf(false);
    watcher.isAlive.mockResolvedValueOnce(true);
    const error = await new Patience(watcher, limits).wait(endpoint, 1, never).catch((one: unknown) => one);
    expect(error).toEqual(new Error('PostgreSQL did not answer within 1 ms'));
    expect(isBusy(error)).toBe(false);
  });

  it('asks a silent server for a sign again only after it has answered', async () => {
    const watcher = watcherOf(false);
    const patience = new Patience(watcher, limits);
    const poll = async () => expect(patience.wait(endpoint, 1, never)).rejects.toThrow('did not answer');
    await poll();
    await poll();
    expect(watcher.isAlive).toHaveBeenCalledTimes(1);
    await patience.wait(endpoint, 1, Promise.resolve());
    await poll();
    expect(watcher.isAlive).toHaveBeenCalledTimes(2);
  });

  it('ends as too slow at a server that lives and never answers, and the next one does not wait again', async () => {
    const patience = new Patience(watcherOf(true), { ...limits, slow: 500 });
    const failure = async () => patience.wait(endpoint, 1, never).catch((one: unknown) => one);
    const errors = [await failure(), await failure()];
    expect(errors.map(String)).toEqual(
      [500, 1].map((ms) => `Error: it runs, but is too slow: PostgreSQL did not answer within ${ms} ms`),
    );
    expect(errors.map(isBusy)).toEqual([true, true]);
  });
});

describe('a login that gets no answer', () => {
  async function silentServer(watcher: Watcher) {
    const server = createServer();
    const accepted = once(server, 'connection') as Promise<[Socket]>;
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const engines = openEngines(localEngine());
    const sql = openSql('password', { engines, patience: new Patience(watcher, limits) });
    onTestFinished(() => {
      sql.close();
      server.close();
    });
    const closed = accepted.then(async ([socket]) => once(socket.resume(), 'close'));
    return { sql, accepted, closed, at: { host: '127.0.0.1', port: (server.address() as AddressInfo).port } };
  }

  it('ends with its command, which could not exit otherwise', async () => {
    const { sql, at, accepted, closed } = await silentServer(watcherOf(true));
    const failed = expect(sql.query(at, 'select', { deadline: 1 })).rejects.toThrow('given up');
    await accepted;
    sql.close();
    await Promise.all([failed, closed]);
  });

  it('ends at a firm deadline, although the server lives', async () => {
    const { sql, at } = await silentServer(watcherOf(true));
    await expect(sql.query(at, 'select', { deadline: 20, isFirm: true })).rejects.toThrow('within 20 ms');
  });
});
