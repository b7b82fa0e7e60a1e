/**
 * One Docker engine, and what is done on it. A method that waits for docker throws UnreachableError when the engine does
 * not answer, so an empty list or `false` always is the engine's own answer.
 */
import type { ChildProcess, ChildProcessWithoutNullStreams } from 'node:child_process';
import type { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import type { Endpoint } from '../../cluster/endpoints.js';
import type { Machine } from '../../cluster/hosts.js';
import { isCancellable } from '../lib/cancellation.js';
import { waitForExit } from '../lib/command.js';
import { UserError, type InterruptedError } from '../lib/errors.js';
import { outcomeOf, required, type Ended } from '../lib/shell.js';
import {
  dockerAt,
  engineFix,
  engineProblem,
  failureOf,
  silence,
  unknownExitCode,
  UnreachableError,
  type DockerOutcome,
} from './docker-errors.js';
import { attempt, type Attempt, type EngineApi } from './engine-api.js';
import {
  containersFromDocker,
  historyFromDocker,
  networksFromDocker,
  volumesFromDocker,
  type Filters,
  type ImageStep,
  type LabelNames,
  type Listed,
  type ListedContainer,
} from './engine-lists.js';
import { nodeErrorIn } from './node-error.js';
import { loginCommand } from './ssh-command.js';
import { runArguments, type TemporaryContainer } from './temporary-container.js';
import type { RunOptions, Transport } from './transport.js';

export interface LongCommand {
  /** Standard input. */
  readonly input: string;
  /** Called for each line of standard output. */
  readonly onLine: (line: string) => void;
  /** Terminates the command. */
  readonly end: AbortSignal;
}

export interface Build {
  readonly image: string;
  readonly context: string;
  /** More options of docker build. */
  readonly options: readonly string[];
}

/** Milliseconds. */
const deadlines = { query: 10_000, change: 60_000, build: 1_200_000, overSsh: 5_000 };

/** How many of the last lines of standard error go into the error message of a long command. */
const errorLines = 4;

/** How a docker command for `engine` begins in advice. */
export function dockerOn({ machine }: Engine): string {
  return dockerAt(machine);
}

/** `deadline` for a request to `engine` or its ports. A login takes some ten round trips, and a machine may be far away. */
export function deadlineOn({ machine }: Engine, deadline: number): number {
  return machine === undefined ? deadline : Math.max(deadline, deadlines.overSsh);
}

export class Engine {
  /** @param name what messages call it @param machine undefined for the local engine */
  constructor(
    readonly name: string,
    private readonly transport: Transport,
    readonly machine?: Machine,
  ) {}

  /** Connects to its machine, so that spawn() finds the way open and no short deadline has to cover a login. */
  async open(): Promise<void> {
    await this.transport.open?.();
  }

  /** The output of a script of the POSIX shell on its machine. Only for a machine of `hosts`. */
  async shell(script: string): Promise<string> {
    const outcome = await this.transport.shell?.(script, deadlines.query);
    if (outcome === undefined) throw new Error(`${this.name} is not reached by SSH`);
    if (!outcome.ok) throw new UnreachableError(`${this.name} cannot be examined: ${outcome.problem}`);
    return outcome.stdout;
  }

  /** Runs `docker <args>`. @param what names the command in a problem */
  async run(args: readonly string[], options: RunOptions, what = 'docker'): Promise<DockerOutcome> {
    const deadline = deadlineOn(this, options.deadline);
    const ended = await this.transport.run(args, { ...options, deadline });
    return this.interpret(ended, what, deadline);
  }

  /** Runs a command in a container. A command that may have begun is never repeated. */
  async exec(container: string, command: readonly string[], options: RunOptions): Promise<DockerOutcome> {
    const what = `docker exec ${container} ${command.join(' ')}`;
    const deadline = deadlineOn(this, options.deadline);
    const direct = await this.tryApi({ ...options, deadline }, async (api) =>
      api.exec(container, command, options.input ?? ''),
    );
    if (direct?.isStopped === true) return this.interpret(killed(direct, direct.answer?.stdout), what, deadline);
    if (direct?.answer === undefined) return this.run(['exec', '--interactive', container, ...command], options, what);
    return this.interpret({ ...direct.answer, signal: null, duration: direct.duration }, what, deadline);
  }

  /** Starts `docker <args>` with pipes, and leaves its end to the caller. */
  spawn(args: readonly string[], { detached = false } = {}): ChildProcessWithoutNullStreams {
    return this.transport.spawn(args, { stdio: 'pipe', detached }) as ChildProcessWithoutNullStreams;
  }

  /** Begins to connect to a published port. */
  connect(endpoint: Endpoint): Socket {
    return this.transport.connect(endpoint);
  }

  /** Cause and fix if it does not answer within `deadline` milliseconds; undefined if it does. */
  async whyUnreachable(deadline = deadlines.query): Promise<string | undefined> {
    try {
      const ended = await this.transport.run(['version', '--format', '{{.Server.Version}}'], { deadline });
      const { ok, problem } = outcomeOf(ended, 'docker version', deadline);
      return ok ? undefined : (this.accessProblem(problem) ?? silence(this.name, problem, this.fix));
    } catch (error) {
      if (error instanceof UnreachableError) return error.message;
      throw error;
    }
  }

  /** The output of a quick query as rows of tab-separated columns. Any failure counts as no answer. */
  async rows(args: readonly string[]): Promise<string[][]> {
    const { stdout } = await this.query(args);
    return stdout
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => line.split('\t'));
  }

  /** In every state, the newest first. */
  async containers<Key extends string = never>(
    filters: Filters,
    labels = {} as LabelNames<Key>,
  ): Promise<readonly ListedContainer<Key>[]> {
    return this.ask(
      async (api) => api.containers(filters, labels),
      async () => containersFromDocker(this.rows.bind(this), filters, labels),
    );
  }

  async volumes<Key extends string = never>(
    filters: Filters,
    labels = {} as LabelNames<Key>,
  ): Promise<readonly Listed<Key>[]> {
    return this.ask(
      async (api) => api.volumes(filters, labels),
      async () => volumesFromDocker(this.rows.bind(this), filters, labels),
    );
  }

  async networks<Key extends string = never>(
    filters: Filters,
    labels = {} as LabelNames<Key>,
  ): Promise<readonly Listed<Key>[]> {
    return this.ask(
      async (api) => api.networks(filters, labels),
      async () => networksFromDocker(this.rows.bind(this), filters, labels),
    );
  }

  async volumeNames(filters: Filters): Promise<string[]> {
    return (await this.volumes(filters)).map(({ name }) => name);
  }

  /** What `docker container inspect` says about each container, without those that the engine says are gone. */
  async inspect(containers: readonly string[]): Promise<readonly unknown[]> {
    if (containers.length === 0) return [];
    const args = ['container', 'inspect', ...containers];
    return this.ask(
      async (api) => Promise.all(containers.map(async (container) => api.inspectContainer(container))),
      // whatever the error, docker prints a valid list of the other containers
      async () => JSON.parse((await this.query(args, { mayBeAbsent: true })).stdout) as unknown[],
    );
  }

  /** What `docker info` says. */
  async info(): Promise<unknown> {
    return this.ask(
      async (api) => api.info(),
      async () => JSON.parse((await this.query(['info', '--format', '{{json .}}'])).stdout) as unknown,
    );
  }

  async hasImage(tag: string): Promise<boolean> {
    // `image ls` goes through all of the engine's images
    return this.ask(
      async (api) => api.inspectImage(tag).then(() => true),
      async () => (await this.query(['image', 'inspect', '--format', '{{.Id}}', tag], { mayBeAbsent: true })).ok,
    );
  }

  /** The newest step comes first. */
  async imageHistory(image: string): Promise<readonly ImageStep[]> {
    return this.ask(
      async (api) => api.imageHistory(image),
      async () => historyFromDocker(this.rows.bind(this), image),
    );
  }

  async hasVolume(name: string): Promise<boolean> {
    return (await this.volumeNames({ name: [name] })).includes(name);
  }

  /** @param label `name=value` */
  async createVolume(name: string, label: string): Promise<void> {
    const what = 'docker volume create';
    const args = ['volume', 'create', '--label', label, name];
    required(await this.run(args, { deadline: deadlines.change }, what), what, this.fix);
  }

  /** Succeeds if the objects are gone afterwards, and fails if Docker refuses to remove one. */
  async remove(
    kind: 'container' | 'network' | 'volume',
    names: readonly string[],
    { force = false } = {},
  ): Promise<DockerOutcome> {
    const args = [kind, 'rm', ...(force ? ['--force'] : []), ...names];
    const outcome = await this.run(args, { deadline: deadlines.change }, `docker ${kind} rm`);
    if (outcome.timedOut === true) throw new UnreachableError(silence(this.name, outcome.problem, this.fix));
    return outcome.failure === 'absent' ? { ok: true, stdout: outcome.stdout, problem: '' } : outcome;
  }

  /** @param onText gets the builder's output as it arrives @returns also all of that output */
  async build(
    { image, context, options }: Build,
    onText: (text: string) => void,
  ): Promise<{ ok: boolean; log: string }> {
    let errors = '';
    const onErrors = (text: string) => {
      errors += text;
      onText(text);
    };
    const args = ['build', '--force-rm', '--tag', image, ...options, context];
    const { ok, stdout } = await this.run(args, { deadline: deadlines.build, onOutput: onText, onErrors });
    return { ok, log: `${stdout.trimEnd()}\n${errors.trimEnd()}` };
  }

  async runContainer(container: TemporaryContainer, options: RunOptions): Promise<DockerOutcome> {
    return this.run(runArguments(container), options, 'docker run');
  }

  /** Like runContainer, without a deadline. @throws UserError with its last error lines; InterruptedError */
  async followContainer(container: TemporaryContainer, { input, onLine, end }: LongCommand): Promise<void> {
    if (this.machine !== undefined) await this.open();
    end.throwIfAborted();
    const child = this.spawn(runArguments(container), { detached: true });
    const errors: string[] = [];
    const stop = () => child.kill('SIGTERM');
    end.addEventListener('abort', stop, { once: true });
    createInterface({ input: child.stdout }).on('line', onLine);
    createInterface({ input: child.stderr }).on('line', (line) => {
      errors.push(line);
      errors.splice(0, errors.length - errorLines);
    });
    // a command that fails early may exit without reading its input
    child.stdin.on('error', () => undefined);
    child.stdin.end(input);
    try {
      const status = await waitForExit(child);
      if (end.aborted) throw end.reason as InterruptedError;
      if (status === 0) return;
      const own = nodeErrorIn(errors);
      if (own === undefined) await this.expectReachable();
      throw new UserError(own ?? (errors.join('; ') || `docker ended with status ${status}`));
    } finally {
      end.removeEventListener('abort', stop);
    }
  }

  /** For a process of spawn() that has failed: its error need not tell that the engine went away. */
  async expectReachable(): Promise<void> {
    const problem = await this.whyUnreachable();
    if (problem !== undefined) throw new UnreachableError(problem);
  }

  /** Runs a command in a container with this process's terminal or pipes. @param environment each as `name=value` */
  attach(container: string, command: readonly string[], environment: readonly string[]): ChildProcess {
    const terminal = process.stdin.isTTY && process.stdout.isTTY ? ['--tty'] : [];
    const variables = environment.flatMap((variable) => ['--env', variable]);
    const args = ['exec', '--interactive', ...terminal, ...variables, container, ...command];
    return this.transport.spawn(args, { stdio: 'inherit' });
  }

  /** What to do if it does not answer. Plain "docker info" would ask the operator's own computer. */
  private get fix(): string {
    if (this.machine === undefined) return engineFix;
    return `see "${loginCommand(this.machine)} systemctl status docker" for what is wrong with it`;
  }

  private accessProblem(problem: string): string | undefined {
    return engineProblem(this.name, problem, this.transport.otherEngine?.());
  }

  /** @throws UnreachableError if the failure is the engine's */
  private async interpret(ended: Ended, what: string, deadline: number): Promise<DockerOutcome> {
    const outcome = outcomeOf(ended, what, deadline);
    if (outcome.ok) return outcome;
    const isExitUnknown = ended.exitCode === unknownExitCode && ended.stderr.trim() === '';
    const problem = isExitUnknown ? await this.whyUnreachable() : this.accessProblem(outcome.problem);
    if (problem !== undefined) throw new UnreachableError(problem);
    const failure = outcome.timedOut === true ? 'unanswered' : failureOf(ended);
    return { ...outcome, ...(failure !== undefined && { failure }) };
  }

  /** @returns undefined if only `docker` can make the request */
  private async tryApi<T>(
    options: RunOptions,
    request: (api: EngineApi) => Promise<T>,
  ): Promise<Attempt<T> | undefined> {
    // a command that outlives Ctrl-C relies on that signal to end the docker that it waits for
    if (options.onOutput !== undefined || options.onErrors !== undefined || isCancellable()) return undefined;
    const socket = await this.transport.apiSocket?.();
    return socket === undefined ? undefined : attempt(socket, options, request);
  }

  /** A request that the API fails is repeated by `docker`, so that every error and every absence is in docker's words. */
  private async ask<T>(request: (api: EngineApi) => Promise<T>, throughDocker: () => Promise<T>): Promise<T> {
    const direct = await this.tryApi({ deadline: deadlines.query }, request);
    if (direct?.isStopped !== true) return direct?.answer ?? throughDocker();
    throw new UnreachableError(silence(this.name, `a request took longer than ${deadlines.query} ms`, this.fix));
  }

  /** @throws UnreachableError at any failure but an absence that the caller expects */
  private async query(args: readonly string[], { mayBeAbsent = false } = {}): Promise<DockerOutcome> {
    const outcome = await this.run(args, { deadline: deadlines.query });
    if (outcome.ok || (mayBeAbsent && outcome.failure === 'absent')) return outcome;
    throw new UnreachableError(silence(this.name, outcome.problem, this.fix));
  }
}

/** A request that was stopped ends like a docker process that was. */
function killed({ duration }: Attempt<unknown>, stdout = ''): Ended {
  return { exitCode: null, signal: 'SIGKILL', stdout, stderr: '', duration };
}
