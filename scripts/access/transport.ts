/** The way to an engine and its machine. No other module starts `docker`, and only those for SSH and the Engine API open connections too. */
import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';
import { connect, type Socket } from 'node:net';
import { engineSocket, ignoredContext } from '../../cluster/docker-engine.js';
import type { Endpoint } from '../../cluster/endpoints.js';
import { $, killCommand, quote, type Ended, type Outcome, type Shell } from '../lib/shell.js';

export interface RunOptions {
  /** Milliseconds, after which docker is killed. */
  readonly deadline: number;
  /** Standard input. @default - none */
  readonly input?: string | undefined;
  /** Gets standard output as it arrives. */
  readonly onOutput?: ((text: string) => void) | undefined;
  /** Gets standard error as it arrives. */
  readonly onErrors?: ((text: string) => void) | undefined;
  /** Runs outside the terminal's process group, where Ctrl-C does not interrupt it. @default false */
  readonly detached?: boolean;
  /** Kills docker before its deadline. */
  readonly end?: AbortSignal | undefined;
}

export interface Transport {
  /** Runs `docker <args>` to its end or its deadline. */
  run(args: readonly string[], options: RunOptions): Promise<Ended>;
  /** Starts `docker <args>`, without a deadline. */
  spawn(args: readonly string[], options: Pick<SpawnOptions, 'stdio' | 'detached'>): ChildProcess;
  /** Begins to connect to a port that the engine's machine publishes. */
  connect(endpoint: Endpoint): Socket;
  /** The Unix socket at which the engine takes requests without `docker`. @default - it has none */
  apiSocket?(): Promise<string | undefined>;
  /** Prepares the way, which spawn() cannot wait for. @default - there is nothing to prepare */
  open?(): Promise<void>;
  /** Runs a script of the POSIX shell on the engine's machine. @default - that is this machine */
  shell?(script: string, deadline: number): Promise<Outcome>;
  /** How to reach the engine that the user probably means. @default - that is this one */
  otherEngine?(): string | undefined;
}

/** Like localTransport(), and with the engine's socket if `docker` would use a plain one. */
export function directTransport(env?: NodeJS.ProcessEnv): Transport {
  return { ...localTransport($, env), apiSocket: async () => Promise.resolve(engineSocket(env ?? process.env)) };
}

/**
 * To the engine that the docker CLI chooses by the user's contexts and variables, which is on this machine.
 *
 * @param env in place of this process's environment
 */
export function localTransport(shell: Shell = $, env?: NodeJS.ProcessEnv): Transport {
  return {
    async run(args, { deadline, input = '', onOutput, onErrors, detached, end }) {
      // zx treats an empty string as no input and would never close the pipe
      const more = { ...(detached === true && { detached }), ...(env && { env }) };
      const limited = shell({ timeout: deadline, input: Buffer.from(input), ...more });
      // an interrupted `docker exec` exits with 0, so the shell, which gets the signal too, sets the status
      const running = limited`trap 'exit 130' INT; trap 'exit 143' TERM; docker ${args}`;
      // on a broken pipe docker has failed early, and reports the cause itself
      running.stdin.on('error', () => undefined);
      running.stdout.on('data', (part: Buffer) => onOutput?.(part.toString()));
      running.stderr.on('data', (part: Buffer) => onErrors?.(part.toString()));
      const stop = () => {
        if (running.pid !== undefined) void killCommand(running.pid);
      };
      end?.addEventListener('abort', stop);
      try {
        return await running;
      } finally {
        end?.removeEventListener('abort', stop);
      }
    },
    spawn: (args, options) => spawn('docker', args, { ...options, env }),
    connect: ({ host, port }) => connect({ host, port }),
    otherEngine() {
      const context = ignoredContext(env ?? process.env);
      if (context === undefined) return undefined;
      const assignments = Object.entries(context.variables).map(([name, value]) => `${name}=${quote(value)}`);
      return `Terraform's provider ignores ${context.source}. For that engine, give the provider no host, and run: export ${assignments.join(' ')}`;
    },
  };
}
