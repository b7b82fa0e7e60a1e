/** A cluster as the model of its servers' volumes, with Raft's elections and a client that never stops writing. */
import { catalogOf } from '../../../cluster/catalog.js';
import { hookCluster } from '../../../cluster/container-definition.js';
import type { Declaration } from '../../../cluster/declaration.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { majority } from '../../../cluster/quorum.js';
import { parseSettings } from '../../../cluster/settings/sources.js';
import type { ServerFacts } from '../../../scripts/access/server-facts.js';
import { type RecordKind } from '../../../scripts/access/server-records.js';
import type { SqlRow } from '../../../scripts/access/sql.js';
import { recordFile } from '../../../scripts/access/image/paths.js';
import { systemClock } from '../../../scripts/lib/clock.js';
import { lsnOf } from '../../../scripts/lib/lsn.js';

export type Context = Readonly<Record<string, unknown>>;

/** The command has run, and has failed. */
export class Failure extends Error {}

export interface FakeArchive {
  readonly system: string;
  readonly version: number;
  /** The position up to which it has WAL. */
  end: number;
  backups: number;
}

/** A server's part in a standby cluster. */
interface Follower {
  readonly source: string;
  readonly archive: string;
  readonly copy: string;
  delay: number;
  isPaused?: boolean;
  /** The S3 secret that it was sent last. */
  secret?: string;
  /** A session for which its replay waits without end. */
  hasReader?: boolean;
  problem?: string;
  /** What it has read beside the archive. */
  notes?: { readonly ended?: string; readonly silence?: number };
  fault?: string;
  promotion?: 'ended' | 'seeded';
  /** Its PostgreSQL is down until that time of systemClock. It keeps its former listing of the archive until a later poll. */
  restart?: { readonly until: number; readonly isCrash?: boolean };
}

export class FakeServer {
  /** `silent`: neither its container nor its volume gives an answer, and it has no part in its group. */
  condition: 'running' | 'stopped' | 'silent' | 'removed' = 'running';
  readonly files = new Map<string, string>();
  isConfigured = true;
  /** Undefined without data. */
  system: string | undefined = '7001';
  version = 17;
  /** The position up to which it has WAL. */
  wal = 0x3000000;
  timeline = 2;
  term = 1;
  /** It gets no further WAL. */
  isStuck = false;
  /** Its Raft key; undefined outside a group. */
  group: string | undefined;
  /** Those with which it may form that group. */
  founders: readonly number[] = [];
  /** The lines of its backup settings. */
  backup = '';
  access = '';
  /** The settings that need no restart, as they were sent last. */
  reloadable = '';
  /** The checksum of their file is wrong. */
  hasDamagedSettings = false;
  /** The files with a wrong checksum in block 3. */
  readonly damaged: string[] = [];
  /** The lines of `takeover status`; undefined for an older image. */
  lacks: string | undefined = 'backups=yes';
  /** What `takeover measure` was given. */
  ownStore = '';
  /** The lines of readDependencies(). */
  dependencies = '';
  isDemoted = false;
  /** The cluster whose fence has demoted it. */
  fencedBy: string | undefined;
  follower: Follower | undefined;
  seed: string | undefined;
  upgrade: { readonly group: readonly string[]; marked?: string; isStopped?: boolean; isReady?: boolean } | undefined;

  constructor(
    readonly site: FakeSite,
    readonly node: HookCluster['nodes'][number],
  ) {}

  get id(): number {
    return this.node.id;
  }

  /** Whether its PostgreSQL answers. */
  get serves(): boolean {
    const { isDemoted, upgrade, follower } = this;
    const isHeld = isDemoted || upgrade?.isStopped === true || (follower?.promotion ?? follower?.fault) !== undefined;
    return this.condition === 'running' && this.system !== undefined && !isHeld && !this.isRestarting;
  }

  get isRestarting(): boolean {
    return systemClock.now() < (this.follower?.restart?.until ?? 0);
  }

  get archive(): string | undefined {
    return archiveIn(this.backup);
  }

  /** @param fence the text of the file beside its archive */
  heed(fence = ''): void {
    if (this.condition !== 'running' || this.isDemoted || fence.trim() === '') return;
    [this.isDemoted, this.fencedBy] = [true, fence.split(' ')[0]];
  }

  loseVolume(): void {
    this.files.clear();
    this.fencedBy = undefined;
    Object.assign(this, { isConfigured: false, system: undefined, wal: 0, group: undefined, follower: undefined });
    Object.assign(this, {
      backup: '',
      access: '',
      reloadable: '',
      isDemoted: false,
      upgrade: undefined,
      seed: undefined,
    });
  }

  /** @param initialCluster as the servers get it: a place for each id */
  joinGroup(key: string, initialCluster: string): void {
    this.group = key;
    this.founders = initialCluster.split(',').flatMap((place, index) => (place === '' ? [] : index + 1));
  }
}

export function archiveIn(settings: string): string | undefined {
  return /^repo1-path=.*\/(.+)$/m.exec(settings)?.[1];
}

function declare(prefix: string, context: Context): Declaration {
  const { ownStack, ...given } = context;
  const settings = parseSettings({ context: { prefix, ...given } });
  const cluster = hookCluster(settings, `postgres-pgraft:${settings.postgresVersion}-0123456789ab`);
  return { cluster: { ...cluster, ...(ownStack === true && { ownStack }) }, catalog: catalogOf(settings) };
}

export class FakeSite {
  declaration: Declaration;
  readonly servers: readonly FakeServer[];
  primary: FakeServer | undefined;
  /** Docker lists nothing of it. */
  isDestroyed = false;
  /** The key of each Raft group that has had a primary. */
  readonly groups: string[] = [];
  members: number[] = [];
  /** The lines of pgraft.chain. */
  readonly promotions: string[] = [];
  /** The position of the client's last acknowledged commit. */
  acknowledged = 0;
  /** The position with which the newest group began. */
  begunAt: number | undefined;
  /** Lines of pg_file_settings beside the declared ones. */
  readonly settings: ServerFacts['files'] = [];
  /** Answers that replace the usual ones. */
  readonly rows: [RegExp, () => SqlRow[]][] = [];
  #term = 1;

  constructor(
    readonly prefix: string,
    private context: Context,
  ) {
    this.declaration = declare(prefix, context);
    this.servers = this.cluster.nodes.map((node) => new FakeServer(this, node));
  }

  get cluster(): HookCluster {
    return this.declaration.cluster;
  }

  /** As an edit of the settings, whose containers exist already. */
  redeclare(changes: Context): void {
    this.context = { ...this.context, ...changes };
    this.declaration = declare(this.prefix, this.context);
  }

  server(id: number): FakeServer {
    const server = this.servers.find((one) => one.id === id);
    if (server === undefined) throw new Error(`${this.prefix} has no server ${id}`);
    return server;
  }

  /** The value that a majority of the volumes has. */
  durable<T>({ name, schema }: RecordKind<T>): T | undefined {
    const copies = this.servers.flatMap(({ files }) => files.get(recordFile(name)) ?? []);
    const isDurable = (copy: string) => copies.filter((one) => one === copy).length >= majority(this.servers.length);
    const copy = copies.find(isDurable);
    return copy === undefined ? undefined : schema.parse((JSON.parse(copy) as { value: unknown }).value);
  }

  store<T>({ name }: RecordKind<T>, value: T): void {
    const copy = JSON.stringify({ name, revision: Date.now(), value });
    for (const { files } of this.servers) files.set(recordFile(name), copy);
  }

  /** Those that have the key of the newest group, and run. */
  get peers(): FakeServer[] {
    return this.servers.filter(({ serves, group }) => serves && group !== undefined && group === this.groups.at(-1));
  }

  get voters(): number[] {
    return this.members.filter((id) => this.server(id).node.reportReplica !== true);
  }

  /** Lets a moment pass: a group forms or elects, and the client commits once. */
  advance(): void {
    this.#form();
    const voting = this.peers.filter(({ id }) => this.voters.includes(id));
    if (voting.length < majority(this.voters.length)) this.primary = undefined;
    else if (this.primary === undefined || !voting.includes(this.primary))
      this.promote(voting.reduce((one, other) => (other.wal > one.wal ? other : one)));
    const { primary } = this;
    if (primary === undefined) return;
    this.acknowledged = primary.wal + 8;
    for (const peer of this.peers.filter(({ isStuck }) => !isStuck))
      Object.assign(peer, { wal: this.acknowledged, term: this.#term });
  }

  promote(server: FakeServer): void {
    this.primary = server;
    server.term = ++this.#term;
    this.promotions.push(`${this.promotions.length + 2} ${this.#term} ${lsnOf(server.wal)} ${server.id} 1`);
  }

  /** A new group elects its lowest founder first. */
  #form(): void {
    for (const first of this.servers) {
      const { group, founders, id, serves } = first;
      if (group === undefined || this.groups.includes(group) || founders[0] !== id || !serves) continue;
      const present = this.servers.filter((one) => one.serves && one.group === group && founders.includes(one.id));
      if (present.length < majority(founders.length)) continue;
      this.groups.push(group);
      [this.members, this.begunAt] = [[...founders], first.wal];
      this.promote(first);
    }
  }
}
