/**
 * Clusters and their backup store, played at the boundary of this process: every engine, SQL client, child process and
 * wait of the scripts ends here until the test has finished. So a test calls a whole command, and looks at the servers.
 */
import { ChildProcess } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import pg from 'pg';
import { expect, onTestFinished, vi } from 'vitest';
import { programVersion } from '../../../base/version.mjs';
import { encodeCatalog } from '../../../cluster/catalog.js';
import { lastingPart } from '../../../cluster/declaration.js';
import { hookClusterVariable, hookDeclarationVariable, hookInputVariable } from '../../../cluster/hook-input.js';
import type { HookName } from '../../../cluster/hooks.js';
import { Engine } from '../../../scripts/access/engine.js';
import { openLive, withLive, type Live } from '../../../scripts/access/open.js';
import { siteRecord } from '../../../scripts/access/site.js';
import { versionFile } from '../../../scripts/access/image/paths.js';
import { systemClock } from '../../../scripts/lib/clock.js';
import { InterruptedError, isRefusal } from '../../../scripts/lib/errors.js';
import type { Report } from '../../../scripts/lib/report.js';
import { backupLines } from '../../../scripts/operations/backups/backup-settings.js';
import { declarationRecord } from '../../../scripts/access/declaration-record.js';
import { reconcileAll, reconcileHook } from '../../../scripts/operations/reconcile/reconcile.js';
import type { Work } from '../../../scripts/operations/shared/step.js';
import { Source } from '../../../scripts/operations/sites/demotion.js';
import { archiveOf, openArchive } from '../../../scripts/state/archives.js';
import { transportOf } from './fake-engine.js';
import { Failure, FakeSite, type Context, type FakeArchive, type FakeServer } from './fake-site.js';
import { answerSql } from './fake-site-sql.js';
import { silentReport } from './fakes.js';
import { answerParts } from './fake-joint-query.js';

export const backup = { s3: { bucket: 'backups', endpoint: 's3.example.com' } };

/** Before the first request that matches. Of several patterns, each counts after the one before it. */
export type Point = RegExp | readonly RegExp[];

export interface Request {
  /** A command in a server, an SQL login, a temporary container, or anything else that an engine is asked. */
  readonly kind: 'command' | 'login' | 'container' | 'query';
  /** The container that gets a command or a login. */
  readonly server?: string | undefined;
}

export class FakeWorld {
  /** Everything that has been sent, but SQL statements. */
  readonly requests: Request[] = [];
  /** Each request that has changed a server, as `east 2 demotion stop west`. */
  readonly changes: string[] = [];
  /** What must never happen. Any of these fails the test. */
  readonly breaches: string[] = [];
  readonly notes: string[] = [];
  readonly report: Report = { ...silentReport(), note: (line) => this.notes.push(line) };
  readonly archives = new Map<string, FakeArchive>();
  /** The archives that the store lists no more. */
  readonly lost = new Set<string>();
  /** Those beside the archives. */
  readonly storeFiles = new Map<string, string>();
  /** Why a temporary container cannot read the store. */
  storeProblem: string | undefined;
  /** The volume of each container that protects one. */
  readonly holders = new Map<string, string>();
  /** The milliseconds that a rehearsal of pg_upgrade prints. */
  rehearse = () => '1000';
  /** The libraries and the scripts of extensions in the image. */
  readonly filesOf18: string[] = [];
  /** What the test of a signal prints in a new container, and through `docker exec`. */
  readonly signals = { container: 'allowed', exec: 'allowed' };
  /** Of the one disk that all servers share. */
  freeBytes = 2 ** 40;
  /** After a forced promotion, both sites may. */
  allowsTwoWriters = false;
  readonly #home = mkdtempSync(join(tmpdir(), 'pgraft-world-'));
  readonly sites: FakeSite[] = [];
  readonly #traps = new Set<{ readonly pattern: RegExp; readonly action: () => void }>();
  readonly #commands: Promise<unknown>[] = [];
  #isKilled = false;
  /** Milliseconds of waiting since the last change. */
  #idle = 0;

  constructor() {
    // the socket is not there, so a way past the fakes reaches no engine
    vi.stubEnv('PGRAFT_HOME', this.#home).stubEnv('DOCKER_HOST', `unix://${join(this.#home, 'none')}`);
    vi.stubEnv('PGRAFT_S3_KEY', 'key').stubEnv('PGRAFT_S3_SECRET', 'secret');
    vi.useFakeTimers({ toFake: ['Date'], now: new Date('2026-12-01') });
    this.#playBoundary();
    onTestFinished(async () => this.end());
  }

  /** For a test that needs another world afterwards. */
  async end(): Promise<void> {
    if (!existsSync(this.#home)) return;
    await this.#kill();
    vi.useRealTimers().restoreAllMocks().unstubAllEnvs();
    rmSync(this.#home, { recursive: true });
    expect([...new Set(this.breaches)]).toEqual([]);
  }

  /** A healthy cluster that this version has deployed. */
  addCluster(prefix: string, context: Context = {}): FakeSite {
    const site = this.#add(prefix, context);
    const { nodes, backup: settings } = site.cluster;
    const lines = settings && backupLines(openArchive(prefix, settings).archive, settings);
    const voters = nodes.map(({ name, reportReplica }) => (reportReplica ? '' : name));
    for (const server of site.servers) {
      server.joinGroup(Buffer.from(prefix.padEnd(32)).toString('hex'), voters.join());
      server.backup = lines?.map((line) => `${line}\n`).join('') ?? '';
      this.openArchive(server);
    }
    this.advance();
    site.members = nodes.map(({ id }) => id);
    return site;
  }

  /** A healthy standby cluster, which lacks what its source has not archived. */
  addStandby(prefix: string, source: FakeSite, context: Context = {}): FakeSite {
    const site = this.#add(prefix, { backup, standbyOf: { cluster: source.prefix }, ...context });
    const archive = archiveOf(source.server(1).backup);
    if (archive === undefined) throw new Error(`${source.prefix} has no backups`);
    const following = { source: source.prefix, archive, copy: 'first' };
    site.store(siteRecord, { following });
    for (const server of site.servers) server.follower = { ...following, archive: archive.name, delay: 0 };
    return site;
  }

  #add(prefix: string, context: Context): FakeSite {
    const site = new FakeSite(prefix, { postgresPort: 5432 + 100 * this.sites.length, ...context });
    this.sites.push(site);
    site.store(declarationRecord, { version: programVersion(), ...lastingPart(site.declaration) });
    for (const server of site.servers) {
      server.files.set(versionFile, programVersion());
      server.reloadable = site.cluster.reloadable;
    }
    return site;
  }

  site(prefix: string): FakeSite {
    return this.sites.find((one) => one.prefix === prefix) ?? this.#lacks(`cluster ${prefix}`);
  }

  /** @param name of its container or its volume, or its port */
  server(name: string | number | undefined): FakeServer {
    const isNamed = ({ node }: FakeServer) => [node.container, node.volume, node.postgresPort].includes(name ?? '');
    return this.sites.flatMap(({ servers }) => servers).find(isNamed) ?? this.#lacks(`server ${name ?? ''}`);
  }

  archive(name: string | undefined): FakeArchive {
    const archive = this.archives.get(name ?? '');
    if (archive === undefined) throw new Failure('the backup store has no such archive');
    return archive;
  }

  /** As the image lists the store for that cluster. */
  listStore(prefix: string): string[] {
    const archives = [...this.archives.keys()]
      .filter((name) => !this.lost.has(name))
      .map((name) => `${name} ${'0'.repeat(24)}-`);
    const files = [...this.storeFiles].map(([name, text]) => `${name} ${Buffer.from(text).toString('base64')}`);
    return [...archives, ...files].filter((line) => line.startsWith(`${prefix}-`));
  }

  /** With its first backup. */
  openArchive({ archive, system = '', version, wal }: FakeServer): void {
    if (archive !== undefined && !this.archives.has(archive))
      this.archives.set(archive, { system, version, end: wal, backups: 1 });
  }

  /** Runs `work` as a command for that cluster. */
  async command<T>(site: FakeSite, work: (live: Live) => Promise<T>): Promise<T> {
    vi.stubEnv('PGRAFT_PREFIX', site.prefix).stubEnv(hookClusterVariable, JSON.stringify(site.cluster));
    this.advance();
    this.#idle = 0;
    const running = withLive(site, work);
    this.#commands.push(running);
    return running;
  }

  /** The reconciler's part of a hook of Terraform. @param first as for reconcileHook() */
  async hook(site: FakeSite, hook: HookName, first?: Work): Promise<void> {
    const { catalog, cluster } = site.declaration;
    const own = hook === 'protect' && { protected: cluster.protectData ? 'yes' : 'no' };
    vi.stubEnv(hookInputVariable, JSON.stringify({ hook, prefix: site.prefix, ...own }));
    vi.stubEnv(hookDeclarationVariable, catalog && gzipSync(encodeCatalog(catalog)).toString('base64'));
    await this.command(site, async () => reconcileHook(hook, this.report, first));
  }

  /** The reconciler's part of `start`. @param storedBy see Run */
  async start(site: FakeSite, storedBy?: string): Promise<void> {
    await this.command(site, async () => reconcileAll(site.declaration, { report: this.report, storedBy }));
  }

  /** What `work` sends to the primary of `site`, and to the engine. */
  async count(site: FakeSite, work: () => Promise<unknown>) {
    const before = this.requests.length;
    await work();
    const own = this.requests
      .slice(before)
      .filter(({ server }) => [undefined, site.primary?.node.container].includes(server));
    const of = (kind: Request['kind']) => own.filter((request) => request.kind === kind).length;
    return { commands: of('command'), logins: of('login'), containers: of('container'), queries: of('query') };
  }

  /** The changes that match, in their order. */
  changesLike(pattern: RegExp): string[] {
    return this.changes.filter((change) => pattern.test(change));
  }

  /** Runs `action` once, before the first request that matches. */
  before(pattern: RegExp, action: () => void): void {
    const remove = this.#trap(pattern, () => {
      remove();
      action();
    });
  }

  /** Has every request fail that matches. @returns what ends that */
  fail(pattern: RegExp, cause = 'no space left on device'): () => void {
    return this.#trap(pattern, () => {
      throw new Failure(cause);
    });
  }

  #trap(pattern: RegExp, action: () => void): () => void {
    const trap = { pattern, action };
    this.#traps.add(trap);
    return () => this.#traps.delete(trap);
  }

  /** Kills the process of `work` at `point`, which it must reach. */
  async interrupt(point: Point, work: () => Promise<unknown>): Promise<void> {
    const arm = ([next, ...later]: readonly RegExp[]) => {
      if (next === undefined) this.#isKilled = true;
      else
        this.before(next, () => {
          arm(later);
        });
    };
    arm([point].flat());
    await work().catch((error: unknown) => {
      if (!this.#isKilled) throw error;
    });
    expect(this.#isKilled, `a request like ${String(point)}`).toBe(true);
    await this.#kill();
    this.#isKilled = false;
  }

  /** Returns when the requests that are under way have failed. */
  async #kill(): Promise<void> {
    this.#isKilled = true;
    // that of a test that has timed out must not meet the next world, or a real engine
    await Promise.allSettled(this.#commands);
    for (let turn = 0; turn < 3; turn += 1) await nextTurn();
  }

  /** Every request begins with this. */
  async arrive(): Promise<void> {
    await Promise.resolve();
    this.#expectAlive();
  }

  #expectAlive(): void {
    if (this.#isKilled) throw new InterruptedError('SIGKILL', 'killed');
  }

  /** A request that changes nothing, and that a test may trap. */
  read(server: FakeServer, what: string, answer: () => string): string {
    for (const { pattern, action } of [...this.#traps]) if (pattern.test(nameOf(server, what))) action();
    return answer();
  }

  /** @returns the output of `effect`, if that is text */
  change(server: FakeServer, what: string, effect?: () => unknown): string {
    return this.read(server, what, () => {
      this.#expectAlive();
      const output = effect?.();
      this.changes.push(nameOf(server, what));
      this.#idle = 0;
      this.advance();
      return typeof output === 'string' ? output : '';
    });
  }

  /** Lets a second pass. */
  advance(): void {
    vi.setSystemTime(Date.now() + 1_000);
    for (const server of this.sites.flatMap(({ servers }) => servers))
      server.heed(this.storeFiles.get(`${server.archive ?? ''}.fenced`));
    for (const site of this.sites) site.advance();
    const writers = this.sites.filter(({ primary }) => primary !== undefined);
    if (writers.length > 1 && !this.allowsTwoWriters) this.breaches.push('two sites accept writes');
  }

  /** The scripts may swallow the error, so it is a breach too. */
  unknown(request: string): Error {
    this.breaches.push(`the fakes do not know ${request}`);
    return new Error(this.breaches.at(-1));
  }

  #lacks(what: string): never {
    throw this.unknown(what);
  }

  #playBoundary(): void {
    const engine = new Engine('Docker', transportOf(this));
    for (const method of ['run', 'spawn', 'connect', 'whyUnreachable'] as const)
      replace(Engine.prototype, method, engine[method].bind(engine));
    // a try at the missing socket before each request would take much of a test's time
    replace(Engine.prototype, 'tryApi', async () => Promise.resolve(undefined));
    let now = 0;
    replace(systemClock, 'now', () => now);
    replace(systemClock, 'sleep', async (ms: number) => {
      // ever longer while nothing changes, so that a wait of an hour takes few polls
      this.#idle += Math.max(ms, 1_000, this.#idle / 2);
      now += Math.max(ms, this.#idle / 3);
      await nextTurn();
      this.#expectAlive();
      this.advance();
    });
    const query = async ({ port }: pg.Client, text?: string, values: readonly unknown[] = []) => {
      await this.arrive();
      const server = this.server(port);
      if (text === undefined) this.requests.push({ kind: 'login', server: server.node.container });
      if (!server.serves) throw new Error('connect ECONNREFUSED');
      return {
        rows: text === undefined ? [] : await answerParts(text, values, (...part) => answerSql(this, server, ...part)),
      };
    };
    replace(pg.Client.prototype, 'end', async () => Promise.resolve());
    for (const method of ['connect', 'query'])
      replace(pg.Client.prototype, method, async function (this: pg.Client, text?: string, values?: unknown[]) {
        return query(this, text, values);
      });
    const demote = this.#playDemote.bind(this);
    replace(ChildProcess.prototype, 'spawn', function (this: ChildProcess, options: Spawning) {
      demote(this, options);
    });
  }

  /** The command `demote`, through which a promotion reaches its source. */
  #playDemote(child: ChildProcess, { args, envPairs }: Spawning): void {
    if (args.at(-1) !== 'demote') throw this.unknown(args.join(' '));
    const prefix = envPairs.find((pair) => pair.startsWith('PGRAFT_PREFIX='))?.split('=')[1] ?? '';
    const opened = openLive(prefix).then((live) => ({ live, source: new Source(live, this.report) }));
    const disconnect = () => {
      Object.assign(child, { connected: false });
      void opened
        .then(({ live }) => {
          live.close();
        })
        .finally(() => child.emit('exit'))
        .catch(() => undefined);
    };
    const reply = (work: (source: Source) => unknown) => {
      opened
        .then(async ({ source }) => child.emit('message', asJson({ value: await work(source) })))
        .catch((error: unknown) => {
          if (isRefusal(error)) child.emit('message', { error: error.message });
          else disconnect();
        });
    };
    const send = (request: { method: keyof Source; args: [never] }) => {
      const { method, args: given } = asJson(request);
      reply(async (source) => source[method](...given));
    };
    Object.assign(child, { connected: true, send, disconnect });
    reply(() => undefined);
  }
}

interface Spawning {
  readonly args: readonly string[];
  readonly envPairs: readonly string[];
}

function nameOf({ site, id }: FakeServer, what: string): string {
  return `${site.prefix} ${id} ${what}`;
}

function asJson<T>(value: T): T {
  return JSON.parse(JSON.stringify(value)) as T;
}

/** Until the test has finished. */
function replace(owner: object, method: string, played: (...args: never[]) => unknown): void {
  vi.spyOn(owner as Record<string, typeof played>, method).mockImplementation(played);
}
