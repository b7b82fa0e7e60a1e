/**
 * Sends the frequent commands straight to the engine (decision 0045). A docker process connects anew and asks for the
 * engine's version first, so a list takes it three round trips and not one.
 */
import { setMaxListeners } from 'node:events';
import { engineSocket } from '../../cluster/docker-engine.js';
import { isCancellable } from '../lib/cancellation.js';
import type { Ended } from '../lib/shell.js';
import { apiCommandFor } from './api-commands.js';
import { EngineApi } from './engine-api.js';
import type { RunOptions, Transport } from './transport.js';

const late = new Error('the deadline has passed');

/**
 * A request that fails before it has changed anything is repeated by `docker`, so every error is in docker's words.
 *
 * @param env that of `docker`
 */
export function apiTransport(docker: Transport, env: NodeJS.ProcessEnv = process.env): Transport {
  return {
    ...docker,
    async run(args, options) {
      const command = needsProcess(options) ? undefined : apiCommandFor(args);
      const socket = command && engineSocket(env);
      if (command === undefined || socket === undefined) return docker.run(args, options);
      const { deadline, input = '', end } = options;
      const begin = performance.now();
      const ending = new AbortController();
      // each request listens, and an inspection makes one for each container
      setMaxListeners(0, ending.signal);
      const stop = () => {
        ending.abort();
      };
      const timer = setTimeout(() => {
        ending.abort(late);
      }, deadline);
      end?.addEventListener('abort', stop);
      const printed = await command(new EngineApi(socket, ending.signal), input).catch(() => undefined);
      clearTimeout(timer);
      end?.removeEventListener('abort', stop);
      const duration = ending.signal.reason === late ? deadline : performance.now() - begin;
      if (ending.signal.aborted) return killed(printed?.stdout ?? '', duration);
      if (printed !== undefined) return { ...printed, signal: null, duration };
      // an inspection may still be waiting for its other containers
      stop();
      const left = Math.max(Math.ceil(deadline - duration), 1);
      const {
        exitCode,
        signal,
        stdout,
        stderr,
        duration: more,
      } = await docker.run(args, { ...options, deadline: left });
      return { exitCode, signal, stdout, stderr, duration: duration + more };
    },
  };
}

/** Some callers follow the output. A command that outlives Ctrl-C relies on that to end the docker that it waits for. */
function needsProcess({ onOutput, onErrors }: RunOptions): boolean {
  return onOutput !== undefined || onErrors !== undefined || isCancellable();
}

function killed(stdout: string, duration: number): Ended {
  return { exitCode: null, signal: 'SIGKILL', stdout, stderr: '', duration };
}
