/**
 * A Raft group of processes without PostgreSQL: images/server/pgraft/net and core, in one container that has their compiler.
 */
import { eventually, wide } from '../../support/eventually.js';
import { docker } from '../../support/node-container.js';
import { keepLogOfRemoved, logTail } from '../../support/server-logs.js';
import { MemberProcess, openContainer } from './member-process.js';

const defaultElectionTimeout = 1_000;
const defaultPatience = 5_000;

/** The output of the status command in member.c. */
export interface MemberStatus {
  readonly role: number;
  readonly term: number;
  readonly leader: number;
  readonly quorum: boolean;
  /** CLOCK_BOOTTIME, ms. */
  readonly now: number;
  readonly lease: number;
  readonly published: number;
  /** Until then an absent voter explains the lack of a lease. */
  readonly awaited: number;
  /** Milliseconds that a sync of its disk takes. */
  readonly sync: number;
  readonly errors: number;
  readonly heartbeat: { readonly term: number; readonly promotion: number; readonly flush: number };
  readonly peers: readonly {
    readonly id: number;
    readonly voter: boolean;
    readonly reachable: boolean;
    readonly report: { readonly term: number; readonly end: number; readonly entries: number };
  }[];
  /** Each member's progress in the latest heartbeat. */
  readonly progress: readonly { readonly id: number; readonly match: number; readonly lag: number }[];
  /** The number of peers connected in both directions, and the suspected leader (0: none). */
  readonly connected: number;
  readonly suspected: number;
  /** The election timeout in use; then counts and a time as pgraft_log_get_stats() has them. */
  readonly timeout: number;
  readonly suspicions: number;
  readonly judged: number;
  readonly silence: number;
  /** Greetings that failed, connections that came and went without a byte, and fingerprints of its keys. */
  readonly refused: number;
  readonly silent: number;
  readonly keys: readonly string[];
  /** Its step of TLS, and how many of its streams are in plain text and with TLS. */
  readonly links: string;
  readonly plain: number;
  readonly tunnels: number;
  readonly last: number;
  readonly commit: number;
  readonly applied: number;
  readonly entries: number;
  readonly snapshot: number;
  /** Index of the newest configuration, and whether it is committed. */
  readonly configuration: number;
  readonly committed: boolean;
  /** Requests for a vote that were sent. */
  readonly asked: number;
  readonly group: string;
  readonly barrier: number;
  /** Terms of the promotions behind the newest record. */
  readonly history: readonly number[];
  /** The presence that other servers have announced. */
  readonly present: readonly { readonly id: number; readonly formed: boolean; readonly group: string }[];
}

export const leading = 3;
export const unavailable = 0;

let containers = 0;

export type Member = MemberProcess<MemberStatus>;

export class MemberGroup {
  readonly members: Member[] = [];

  private constructor(
    private readonly container: string,
    private readonly count: number,
    private readonly electionTimeout: number,
    private readonly environment: readonly string[],
    private readonly patience: number,
  ) {}

  /**
   * Compile with the sanitizers, and start this many members, which form a group.
   *
   * @param electionTimeout in milliseconds
   * @param environment of each, such as SNAPSHOTS_OFTEN=yes (member.c)
   * @param patience the default deadline of shows(), in milliseconds
   */
  static async create(
    count: number,
    electionTimeout = defaultElectionTimeout,
    environment: readonly string[] = [],
    patience = defaultPatience,
  ): Promise<MemberGroup> {
    const container = `pgnet-${process.pid}-${containers}`;
    containers += 1;
    openContainer(container, 'member');
    const group = new MemberGroup(container, count, electionTimeout, environment, patience);
    try {
      for (let id = 1; id <= count; id += 1) await group.start(id);
    } catch (error) {
      group.remove();
      throw error;
    }
    return group;
  }

  async start(id: number): Promise<void> {
    await this.#started(id, this.count);
  }

  /** Starts a member whose DNS lookups hang. */
  async startUnresolving(id: number): Promise<void> {
    await this.#started(id, this.count, ['env', 'RESOLVER_HANGS=yes']);
  }

  /** Starts a member with the keys of these letters. */
  async startWithKeys(id: number, letters: string): Promise<Member> {
    return this.#started(id, this.count, ['env', `MEMBER_KEYS=${letters}`]);
  }

  /** A server that has no initial cluster: without Raft state it waits to be added. */
  async startWaiting(id: number): Promise<Member> {
    return this.#started(id, 0);
  }

  /** Waits for the previous process first: a killed one may hold its port for a moment. */
  async #started(id: number, count: number, under: readonly string[] = []): Promise<Member> {
    const last = this.members[id - 1];
    if (last !== undefined) await eventually(`node ${id} to end`, () => last.ended, Boolean, wide);
    const environment = ['env', ...this.environment];
    const command = [
      ...environment,
      ...under,
      '/tmp/member',
      `${id}`,
      `/tmp/data${id}`,
      `${count}`,
      `${this.electionTimeout}`,
    ];
    const member = await new MemberProcess<MemberStatus>(this.container, id, command, this.patience).begun();
    this.members[id - 1] = member;
    return member;
  }

  /** Write a file into the member's data directory. */
  write(id: number, name: string, text: string): void {
    docker(['exec', '-i', this.container, 'sh', '-c', `cat > /tmp/data${id}/${name}`], text);
  }

  files(id: number, directory = '.'): string[] {
    const listed = docker(['exec', this.container, 'ls', '-A', `/tmp/data${id}/${directory}`]);
    return listed.split('\n').filter((name) => name !== '');
  }

  member(id: number): Member {
    const member = this.members[id - 1];
    if (member === undefined) throw new Error(`no member ${id}`);
    return member;
  }

  /** Resolves once these members know of the leader's promotion. */
  async promote(leader: Member, { members = this.members, leaseWithin = this.patience } = {}): Promise<void> {
    await leader.shows('a lease', ({ lease }) => lease > 0, leaseWithin);
    leader.tell('promote');
    for (const member of members) await member.shows('a promotion', ({ history }) => history.length > 0);
  }

  /** Signals the members simultaneously. */
  signal(name: 'STOP' | 'CONT' | 'KILL', members: readonly Member[]): void {
    docker(['exec', this.container, 'kill', `-${name}`, ...members.map(({ pid }) => pid)]);
  }

  /** Runs a shell script in the members' container. */
  run(script: string): string {
    return docker(['exec', this.container, 'sh', '-ec', script]);
  }

  /** Runs a shell script in the background. It ends with the container. */
  begin(script: string): void {
    docker(['exec', '--detach', this.container, 'sh', '-ec', script]);
  }

  /** A file in the member's data directory. */
  file(id: number, name: string): string {
    return docker(['exec', this.container, 'cat', `/tmp/data${id}/${name}`]);
  }

  logs(): string {
    return this.members.map(({ id, said }) => logTail(`node ${id}`, said.join('\n'))).join('\n');
  }

  remove(): void {
    for (const { id, said } of this.members) keepLogOfRemoved(`node ${id}`, said.join('\n'));
    docker(['rm', '--force', '--volumes', this.container]);
  }
}
