/**
 * Rotates the Raft authentication key while the servers run. A server challenges with its first key and accepts both,
 * so servers one step apart can still connect. Every server confirms a step before the next begins:
 *
 *   former -> former, new -> new, former -> new
 *
 * The keys are saved before they are sent, so an interrupted rotation can be resumed. While the secrets hold a next
 * key, all servers still challenge with the old one. Once they hold a former key, all servers know both.
 */
import { createHmac } from 'node:crypto';
import { commandName } from '../../../base/commands.mjs';
import { noCancellation, orInterruptedAt, stoppableClock } from '../../lib/cancellation.js';
import { messageOf, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { generateRaftKey, raftKeys, type Secrets } from '../../state/secrets.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import type { Live } from '../../access/open.js';
import { readExistingCluster } from '../../access/read.js';
import type { ClusterView, NodeView } from '../../access/view.js';
import { runNodeCommand } from '../shared/node-commands.js';

const deadlines = { ask: 5_000, inUse: 30_000 };
const again = `the cluster keeps running with both keys; fix that, then run ${commandName('rotate-key')} again: it resumes from here`;

const fingerprintsQuery = 'select key_fingerprints from pgraft_log_get_stats()';

export interface RotateOptions {
  readonly report: Report;
  /** Whether this machine knows which of two keys is the new one. */
  readonly remembered: boolean;
  /** Durable when it returns. */
  readonly save: (secrets: Secrets) => void;
  readonly generate?: () => string;
  /** Aborted with an InterruptedError when the user interrupts. @default - never */
  readonly end?: AbortSignal;
}

/** The public fingerprint of a key, as in pgraft_log_get_stats().key_fingerprints. */
export function fingerprintOf(key: string): string {
  const mac = createHmac('sha256', Buffer.from(key, 'hex')).update('pgraft key fingerprint').digest('hex');
  return mac.slice(0, 8);
}

/**
 * Implements npm run rotate-key.
 *
 * @returns the fingerprint of the key that all servers have now
 * @throws UserError naming the server and the fix, before any change if a server is down; InterruptedError
 */
export async function rotateKey(live: Live, options: RotateOptions): Promise<{ fingerprint: string }> {
  const { end = noCancellation.end } = options;
  const run = new Rotation({ ...live, clock: stoppableClock(live.clock, end) }, options, end);
  return orInterruptedAt(end, run.perform(), () => run.describeKeys());
}

class Rotation {
  #secrets: Secrets | undefined;

  constructor(
    private readonly live: Live,
    private readonly options: RotateOptions,
    private readonly end: AbortSignal,
  ) {}

  async perform(): Promise<{ fingerprint: string }> {
    const { report } = this.options;
    const { nodes, secrets: known } = await report.step(
      '1. Every server answers, with a key that is known here',
      async () => this.#begin(),
    );
    let secrets = known;
    const interrupted = raftKeys(secrets).length > 1;
    if (interrupted) report.note('An earlier change of the key was not finished: it is resumed.');
    if (secrets.former_raft_key !== undefined) secrets = await this.#finish(nodes, secrets);
    // finishing an interrupted rotation is enough, unless there is no record of which key was the new one
    if (!interrupted || !this.options.remembered || secrets.next_raft_key !== undefined) {
      secrets = await this.#change(nodes, secrets);
    }
    return { fingerprint: fingerprintOf(secrets.raft_key) };
  }

  /** Describes the state of the keys after an interruption. */
  describeKeys(): string {
    if (this.#secrets === undefined || raftKeys(this.#secrets).length === 1) return 'the key is as it was';
    return `the servers keep running with both keys; ${commandName('rotate-key')} resumes from here`;
  }

  /** @throws UserError, before any change, unless every server answers and uses a known key */
  async #begin(): Promise<{ nodes: readonly NodeView[]; secrets: Secrets }> {
    const { secrets } = this.live;
    if (secrets === undefined) {
      throw new UserError(
        `the cluster's passwords and keys are not in this directory, and no running server has supplied them; run ${commandName('start')}, then run this again`,
      );
    }
    const view = await readExistingCluster(this.live);
    const nodes = serversOf(view);
    const held = await this.#fingerprints(nodes).catch((error: unknown) => {
      throw new UserError(`${messageOf(error)}; nothing was changed; see ${commandName('status')}`);
    });
    const known = raftKeys(secrets).map(fingerprintOf);
    for (const [index, { container }] of nodes.entries()) expectKnown(container, held[index]?.[0], known);
    const members = secrets.members.length > 0 ? secrets.members : view.members.map(({ id }) => id);
    this.#secrets = { ...secrets, formed: true, members };
    // drop a second key that is not on record; this is safe because every server challenges with the first
    if (known.length === 1 && held.some((keys) => keys.length > 1)) await this.#sendKeys(nodes, [secrets.raft_key]);
    return { nodes, secrets: this.#secrets };
  }

  /** Steps 2 to 4. */
  async #change(nodes: readonly NodeView[], before: Secrets): Promise<Secrets> {
    const { report, generate = generateRaftKey } = this.options;
    const former = before.raft_key;
    const next = before.next_raft_key ?? generate();
    this.#save({ ...before, next_raft_key: next });
    await report.step(`2. Every server accepts the new key ${fingerprintOf(next)} too`, async (progress) =>
      this.#sendKeys(nodes, [former, next], progress),
    );
    const both = { ...before, raft_key: next, next_raft_key: undefined, former_raft_key: former };
    return this.#finish(nodes, this.#save(both));
  }

  /** Steps 3 and 4: every server knows both keys, and the new one becomes the only one. */
  async #finish(nodes: readonly NodeView[], both: Secrets): Promise<Secrets> {
    const { report } = this.options;
    const keys = raftKeys(both);
    const [key = '', former = ''] = keys;
    await report.step(`3. Every server uses the key ${fingerprintOf(key)}`, async (progress) =>
      this.#sendKeys(nodes, keys, progress),
    );
    await report.step(`4. No server accepts the key ${fingerprintOf(former)} any more`, async (progress) =>
      this.#sendKeys(nodes, [key], progress),
    );
    return this.#save({ ...both, former_raft_key: undefined });
  }

  /** Sends `keys` to all servers and waits until they report them. */
  async #sendKeys(
    nodes: readonly NodeView[],
    keys: readonly string[],
    progress?: (line: string) => void,
  ): Promise<void> {
    this.end.throwIfAborted();
    const { docker, clock } = this.live;
    const input = keys.map((key) => `${key}\n`).join('');
    await Promise.all(
      nodes.map(async ({ container }) => runNodeCommand(container, ['raft-key'], { docker, input, fix: again })),
    );
    const wanted = keys.map(fingerprintOf).join(', ');
    const taken = async () => {
      const held = await this.#fingerprints(nodes);
      const late = nodes.filter((_, index) => held[index]?.join(', ') !== wanted).map(({ container }) => container);
      return late.length === 0 ? found(true) : notYet(`${late.join(', ')} has not taken it`);
    };
    const waiting = { deadline: deadlines.inUse, fix: again, clock, ...(progress && { progress }) };
    await waitUntil(`every server to have the keys ${wanted}`, taken, waiting);
  }

  /** The key fingerprints of each server. */
  async #fingerprints(nodes: readonly NodeView[]): Promise<string[][]> {
    return Promise.all(nodes.map(async (node) => this.#ask(node)));
  }

  async #ask({ container, endpoint }: NodeView): Promise<string[]> {
    const { sql } = this.live;
    if (sql === undefined || endpoint === undefined) throw new Error(`${container} cannot be asked for its keys`);
    try {
      const rows = await sql.query(endpoint, fingerprintsQuery, { deadline: deadlines.ask });
      const keys = rows[0]?.['key_fingerprints'];
      return Array.isArray(keys) ? keys.map(String) : [];
    } catch (error) {
      throw new Error(`${container} cannot be asked for its keys: ${messageOf(error)}`, { cause: error });
    }
  }

  #save(secrets: Secrets): Secrets {
    this.options.save(secrets);
    this.#secrets = secrets;
    return secrets;
  }
}

/** @param used fingerprint of the key that the server challenges with; undefined when it has none */
function expectKnown(container: string, used: string | undefined, known: readonly string[]): void {
  if (used === undefined) {
    throw new UserError(
      `${container} has no key in use: its consensus worker does not run; nothing was changed; see ${commandName('status')}`,
    );
  }
  if (known.includes(used)) return;
  throw new UserError(
    `${container} uses a key (${used}) that is not the cluster's (${known.join(', ')}); nothing was changed; see ${commandName('status')}`,
  );
}

/** All servers, because those waiting to be added have the key too. @throws UserError when one does not answer */
function serversOf({ prefix, nodes, members }: ClusterView): readonly NodeView[] {
  const absent = members
    .filter(({ id }) => !nodes.some((node) => node.id === id))
    .map(({ id }) => `node ${id}: missing`);
  const silent = nodes.flatMap(({ container, postgres, docker }) => {
    if (docker.status === 'missing') return [`${container}: the container is missing`];
    return postgres.accepting ? [] : [`${container}: ${postgres.problem}`];
  });
  const problems = [...absent, ...silent];
  if (problems.length === 0) return nodes;
  throw new UserError(
    `every server of ${prefix} has to answer, because a server that does not would miss the new key: ${problems.join('; ')}; nothing was changed; ` +
      'start or remove each of these servers, then run this again',
  );
}
