/** The session through which a deploy attends the upgrade of one server (images/server/node/upgrade-session.sh). */
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Docker } from '../docker.js';
import { UserError } from '../../lib/errors.js';

/** Milliseconds. The server gives up after 30 s of silence. */
const pingInterval = 2_000;

export class UpgradeSession {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #answers: AsyncIterator<string, undefined>;
  readonly #pings: NodeJS.Timeout;
  #errors = '';

  constructor(
    readonly container: string,
    docker: Docker,
  ) {
    this.#child = docker
      .engineOf(container)
      .spawn(['exec', '--interactive', container, 'pgraft-node', 'upgrade', 'session']);
    // the missing answer tells of both
    this.#child.on('error', () => undefined);
    this.#child.stdin.on('error', () => undefined);
    this.#child.stderr.on('data', (part: Buffer) => (this.#errors += part.toString()));
    this.#answers = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
    this.#pings = setInterval(() => this.#child.stdin.write('ping\n'), pingInterval);
  }

  /** One at a time. @param words none has a space @returns the step's output @throws UserError */
  async take(step: string, ...words: readonly (string | number)[]): Promise<string> {
    return this.#ask(step, `${[step, ...words].join(' ')}\n`);
  }

  /** Makes a standby ready. @param catalog the output of the primary's step of that name */
  async link(catalog: string): Promise<void> {
    await this.#ask('link', `link ${catalog.length}\n${catalog}`);
  }

  /** The server undoes the upgrade, unless it is ready or has committed. */
  close(): void {
    clearInterval(this.#pings);
    this.#child.stdin.end();
    this.#child.kill();
  }

  async #ask(step: string, input: string): Promise<string> {
    this.#child.stdin.write(input);
    const { value: answer } = await this.#answers.next();
    if (answer?.startsWith('ok') === true) return answer.slice('ok'.length).trim();
    const lastError = this.#errors.trim().split('\n').at(-1)?.replace('pgraft-node: ', '');
    const cause = answer?.slice('failed'.length).trim() ?? (lastError || 'the connection to it has ended');
    throw new UserError(`${this.container}, step ${step}: ${cause}`);
  }
}
