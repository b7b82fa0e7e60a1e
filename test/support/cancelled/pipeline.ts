/** An own app whose state is remote and locked, and whose every job has a new folder. It notes what the jobs print. */
import { expect } from 'vitest';
import { OwnApp } from '../own-app.js';
import { requestState, startBackend, type StateBackend } from '../state-backend.js';
import { Engines } from './engines.js';
import type { Ground } from './ground.js';
import { runJob, type Job } from './job.js';
import type { Cancel } from './moments.js';

interface State {
  readonly resources: readonly { type: string; name: string; instances: readonly { status?: string }[] }[];
}

/** The lines that are noted from the beginning and the end of a job's output. */
const [head, tail] = [15, 80];

export class Pipeline {
  /** Whose code the jobs check out. Each stack has a state of its own. */
  stack = 'platform';
  readonly engines: Engines;
  #notes: string[] = [];

  private constructor(
    private readonly app: OwnApp,
    readonly ground: Ground,
    private readonly backend: StateBackend,
    private readonly states: string,
  ) {
    this.engines = new Engines(ground.engines, app.prefix);
  }

  static async open(groundOf: (app: OwnApp) => Promise<Ground>): Promise<Pipeline> {
    const app = await OwnApp.open();
    const ground = await groundOf(app);
    const backend = await startBackend(app, (command) => ground.enter(command));
    const { host, port } = await ground.reach(backend.port);
    return new Pipeline(app, ground, backend, `http://${host}:${port}`);
  }

  /** The last line of a deploy in examples/deploy-from-ci. */
  deployLine(...flags: string[]): string {
    return ['exec node_modules/.bin/pgraft-cluster deploy --stack', this.stack, ...flags].join(' ');
  }

  declare(servers: number, props: object, stack = this.stack): void {
    this.stack = stack;
    const all = JSON.stringify({ prefix: this.app.prefix, ...this.ground.props(servers), ...props });
    this.app.write(`${this.backend.codeOf(stack)} new PgraftCluster(stack, 'db', ${all});`, { stack });
  }

  /** Runs a line of the shell in a new folder. */
  async job(line: string, cancel?: Cancel): Promise<Job> {
    this.app.checkOutAgain();
    return this.step(line, cancel);
  }

  /** As job(), in the folder of the last one. */
  async step(line: string, cancel?: Cancel): Promise<Job> {
    const { directory: cwd, env } = this.app;
    const job = await runJob(this.ground.enter(['bash', '-ec', line]), { cwd, env }, cancel);
    const shown = essenceOf(job.output);
    this.note(`${line}: status ${job.status} after ${Math.round(job.milliseconds / 1000)} s`, ...shown);
    return job;
  }

  /** `pgraft-cluster <words>`, which must succeed. @returns its standard output */
  async must(words: string): Promise<string> {
    const { status, stdout } = await this.job(`exec node_modules/.bin/pgraft-cluster ${words}`);
    expect(status, `the status of ${words}`).toBe(0);
    return stdout;
  }

  async expectEmptyPlan(): Promise<void> {
    expect(await this.must(`plan --stack ${this.stack}`)).toContain('**No change**');
  }

  /** The addresses in the remote state, with Terraform's mark of a tainted one. */
  async addresses(): Promise<string[]> {
    const text = await this.#request('GET', '');
    if (text === undefined) return [];
    return (JSON.parse(text) as State).resources.flatMap(({ type, name, instances }) =>
      instances.map(({ status }) => `${type}.${name}${status === undefined ? '' : ` (${status})`}`),
    );
  }

  /** With its lock. */
  async loseState(): Promise<void> {
    for (const path of ['', '/lock']) await this.#request('DELETE', path);
  }

  /** @returns what puts the present state back, as if no job since had saved one */
  async keepState(): Promise<() => Promise<void>> {
    const text = await this.#request('GET', '');
    return async () => {
      await this.#request('POST', '', text);
    };
  }

  note(title: string, ...lines: string[]): void {
    this.#notes.push(`=== ${title}`, ...lines);
  }

  async noteWorld(when: string): Promise<void> {
    const [addresses, lock] = [await this.addresses(), await this.#request('GET', '/lock')];
    const title = `the state ${when}: ${lock === undefined ? 'not locked' : 'locked'}, ${addresses.length} resources`;
    this.note(title, addresses.join(' '));
    this.note(`Docker ${when}`, ...(await this.engines.objects()));
  }

  /** If `work` fails, prints all that was noted meanwhile, so that nobody needs a second run to understand it. */
  async explaining(title: string, work: () => Promise<void>): Promise<void> {
    this.#notes = [];
    try {
      await work();
    } catch (error) {
      try {
        await this.noteWorld('at the end');
        this.note('the logs', await this.engines.logs(12));
      } finally {
        console.log([`FAILED ${title}: ${String(error)}`, ...this.#notes].join('\n'));
      }
      throw error;
    }
  }

  async close(): Promise<void> {
    this.backend.stop();
    await this.app.close();
  }

  async #request(method: 'GET' | 'POST' | 'DELETE', path: string, body?: string): Promise<string | undefined> {
    return requestState(method, `${this.states}/${this.stack}${path}`, body);
  }
}

/** Of Terraform's plan, only the addresses and their actions stay. */
function essenceOf(output: string): string[] {
  const lines = output
    .replace(
      /will perform the following actions[^]*?Plan: /,
      (plan) => `${plan.match(/# \w+\.\S+ .*/g)?.join(' ') ?? ''}\nPlan: `,
    )
    .replaceAll(/(postgresql:\/\/\w+:)[^@]+/g, '$1…')
    .split('\n')
    .filter((line) => line.trim() !== '' && !/Provisioning with|\(local-exec\): Executing|: Still \w+ing/.test(line));
  return lines.length > head + tail ? [...lines.slice(0, head), '…', ...lines.slice(-tail)] : lines;
}
