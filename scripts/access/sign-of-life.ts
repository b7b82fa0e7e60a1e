/** Tells a slow server from a silent one, without taking one of its connections. */
import { addressOf, type Endpoint } from '../../cluster/endpoints.js';
import { within } from '../lib/clock.js';
import { listCluster, type Docker } from './docker.js';
import type { Engine } from './engine.js';
import type { Watcher } from './patience.js';
import { askWorker } from './read-worker.js';

/** Milliseconds. Only a dead machine or a frozen worker takes all of the second. */
const deadlines = { greeting: 1_000, sign: 8_000 };

/** PostgreSQL's GSSENCRequest. Unlike an abandoned login or TLS handshake, it leaves no line in the log. */
const greeting = Buffer.from([0, 0, 0, 8, 4, 210, 22, 48]);

/**
 * The postmaster of every release answers a greeting, even when it is full. In a storm of logins that waits in line, so
 * the consensus worker is asked next, which takes a docker exec.
 */
export function watchServers(docker: Docker, prefix: string): Watcher {
  const names = new Map<string, string>();
  const containerAt = async (endpoint: Endpoint) => {
    if (!names.has(addressOf(endpoint))) {
      // another machine may be dead
      const { found } = await listCluster(prefix, { ...docker, engines: [docker.engineAt(endpoint)] });
      for (const { postgres, container } of found.containers) if (postgres) names.set(addressOf(postgres), container);
    }
    return names.get(addressOf(endpoint));
  };
  const worksWithOthers = async (endpoint: Endpoint, end: AbortSignal) => {
    const container = await containerAt(endpoint);
    const answer = container === undefined || end.aborted ? undefined : await askWorker(docker, container, end);
    // docker exec also reaches a server that is cut off
    return answer?.isRunning === true && answer.raft.quorumMet;
  };
  return {
    async isAlive(endpoint, end) {
      const asked = new AbortController();
      const signal = AbortSignal.any([end, asked.signal]);
      const greeted = greets(docker.engineAt(endpoint), endpoint, signal);
      const sign = async () => {
        if (await within(deadlines.greeting, 'the postmaster', greeted).catch(() => false)) return true;
        const ofWorker = worksWithOthers(endpoint, signal).catch(() => false);
        return Promise.race([ofWorker, greeted.then(async (has) => has || ofWorker)]);
      };
      try {
        return await within(deadlines.sign, 'the server', sign());
      } catch {
        return false;
      } finally {
        asked.abort();
      }
    },
    onSlow(endpoint, limit) {
      const say = (name = `the server at ${addressOf(endpoint)}`) => {
        console.error(`${name} is slow to answer, but it runs: waiting up to ${limit / 1000} s for each answer`);
      };
      void containerAt(endpoint)
        .catch(() => undefined)
        .then(say);
    },
  };
}

/** To connect proves nothing: Docker's proxy, SSH and the kernel of a paused container accept connections. */
async function greets(engine: Engine, endpoint: Endpoint, end: AbortSignal): Promise<boolean> {
  const socket = engine.connect(endpoint);
  end.addEventListener('abort', () => socket.destroy(), { once: true });
  return new Promise((resolve) => {
    socket.on('error', () => undefined);
    socket.once('data', () => {
      resolve(true);
    });
    socket.once('close', () => {
      resolve(false);
    });
    socket.write(greeting);
  });
}
