/** The session through which a deploy attends the upgrade of one server (images/server/node/upgrades/upgrade-session.sh). */
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Docker } from '../docker.js';
import { collectErrors } from '../../lib/child-errors.js';
import { messageOf, UserError } from '../../lib/errors.js';
import { relay } from './relay.js';

/** Milliseconds. The server gives up after 30 s of silence. */
const pingInterval = 2_000;

export class UpgradeSession {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #answers: AsyncIterator<string, undefined>;
  readonly #pings: NodeJS.Timeout;
  readonly #closed = new AbortController();
  readonly #errors: () => string;

  constructor(
    readonly container: string,
    private readonly docker: Docker,
  ) {
    this.#child = docker
      .engineOf(container)
      .spawn(['exec', '--interactive', container, 'pgraft-node', 'upgrade', 'session']);
    // the missing answer tells of both
    this.#child.on('error', () => undefined);
    this.#child.stdin.on('error', () => undefined);
    this.#errors = collectErrors(this.#child);
    this.#answers = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
    this.#pings = setInterval(() => this.#child.stdin.write('ping\n'), pingInterval);
  }

  /** One at a time. @param words none has a space @returns the step's output @throws UserError */
  async take(step: string, ...words: readonly (string | number)[]): Promise<string> {
    this.#child.stdin.write(`${[step, ...words].join(' ')}\n`);
    const { value: answer } = await this.#answers.next();
    if (answer?.startsWith('ok') === true) return answer.slice('ok'.length).trim();
    const lastError = this.#errors().split('\n').at(-1)?.replace('pgraft-node: ', '');
    const cause = answer?.slice('failed'.length).trim() ?? (lastError || 'the connection to it has ended');
    throw new UserError(`${this.container}, step ${step}: ${cause}`);
  }

  /** Of the primary, once it has converted. A standby takes the step `link` only with all of it. @throws UserError */
  async sendCatalog(standbys: readonly UpgradeSession[]): Promise<void> {
    if (standbys.length === 0) return;
    const ends = { source: this.container, targets: standbys.map(({ container }) => container) };
    const commands = { send: ['pgraft-node', 'upgrade', 'send'], receive: ['pgraft-node', 'upgrade', 'receive'] };
    await relay({ ...ends, ...commands, end: this.#closed.signal }, this.docker).catch((error: unknown) => {
      throw new UserError(`the transfer of the catalog has failed: ${messageOf(error)}`);
    });
  }

  /** The server undoes the upgrade, unless it is ready or has committed. */
  close(): void {
    clearInterval(this.#pings);
    this.#closed.abort();
    this.#child.stdin.end();
    this.#child.kill();
  }
}
