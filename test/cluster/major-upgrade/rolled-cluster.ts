/** Three servers that have the image of 18 and still run 17, and that can be put back into that state. */
import { chownSync, cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { backupsVolume } from '../../../cluster/topology.js';
import { ClusterProject, type Context } from '../../support/cluster-project.js';
import { eventually } from '../../support/eventually.js';
import { docker, mustRun, type Ended } from '../../support/shell.js';
import { addLayer, imageOf } from './layer.js';

export const servers = ['primary', 'replica1', 'replica2'] as const;

export type Server = (typeof servers)[number];

export interface Running {
  readonly ended: Promise<Ended>;
  /** With all that it has started, as when its machine dies. */
  readonly kill: () => void;
}

/** Milliseconds. */
export const deployDeadline = 10 * 60_000;

const driver = 'test/cluster/major-upgrade/driver.ts';
const postgresUser = 999;

export class RolledCluster {
  readonly #saved = mkdtempSync(join(tmpdir(), `pgtest-${process.pid}-saved-`));
  readonly #places = new Map<string, string>();

  private constructor(readonly project: ClusterProject) {}

  /** Call roll() next, and close() in any case. */
  static async open(context: Context): Promise<RolledCluster> {
    const project = await ClusterProject.open({ backup: { schedule: 'never' }, ...context, postgresVersion: 17 });
    addLayer(project);
    for (const postgresVersion of [17, 18]) imageOf(project, { postgresVersion });
    cpSync(join(import.meta.dirname, 'driver.ts'), join(project.directory, driver));
    return new RolledCluster(project);
  }

  /** By a deploy that is killed just before the pause. */
  async roll(): Promise<void> {
    const { project } = this;
    await project.mustStart();
    for (const volume of [...servers.map((name) => this.volumeOf(name)), backupsVolume(project.prefix)])
      this.#places.set(volume, await docker('volume', 'inspect', '--format', '{{.Mountpoint}}', volume));
    project.configure({ ...project.context, postgresVersion: 18 });
    this.control('primary', 'stop-at', 'prepare');
    const deploy = this.#begin('node_modules/.bin/cdktf', ['deploy', '*', '--auto-approve']);
    await this.reaches(deploy, this.pathOn('primary', 'for-tests/reached'));
    deploy.kill();
    await deploy.ended;
    this.release();
    const isLeft = () => servers.some((name) => existsSync(this.pathOn(name, '18')));
    await eventually('the servers to remove what was prepared', isLeft, (left) => !left, 60_000);
  }

  volumeOf(name: Server): string {
    return `${this.project.container(name)}-data`;
  }

  pathOn(name: Server, file = ''): string {
    return join(this.#places.get(this.volumeOf(name)) ?? '/nonexistent', file);
  }

  /** See layer.sh. */
  control(name: Server, file: 'stop-at' | 'lags', text = ''): void {
    const path = this.pathOn(name, `for-tests/${file}`);
    mkdirSync(dirname(path), { recursive: true });
    chownSync(dirname(path), postgresUser, postgresUser);
    writeFileSync(path, `${text}\n`, { mode: 0o644 });
  }

  release(): void {
    for (const name of servers) rmSync(this.pathOn(name, 'for-tests'), { recursive: true, force: true, maxRetries: 5 });
  }

  /** The deploy's own code, from the end of its checks on. */
  pause(...args: 'follow-up'[]): Running {
    return this.#begin('node', ['--import', 'tsx', driver, ...args]);
  }

  /** @throws Error with the output if it ends before `sign` exists, or says so */
  async reaches({ ended }: Running, sign: string | (() => boolean)): Promise<void> {
    let output: string | undefined;
    void ended.then((end) => (output = end.output));
    const isThere = typeof sign === 'string' ? () => existsSync(sign) : sign;
    await eventually('the step', () => isThere() || output !== undefined, Boolean, deployDeadline);
    if (output !== undefined && !isThere()) throw new Error(`the deploy has ended before the step:\n${output}`);
  }

  /** Stops the servers, and copies the volumes and the project's own files. */
  async save(): Promise<void> {
    await docker('stop', ...this.containers);
    for (const [name, place] of this.#allPlaces()) await mustRun('cp', ['--archive', place, join(this.#saved, name)]);
  }

  /** Returns to what was saved, with the first server as the primary. */
  async reset(): Promise<void> {
    await docker('stop', '--time', '0', ...this.containers);
    for (const [name, place] of this.#allPlaces()) {
      await mustRun('find', [place, '-mindepth', '1', '-delete']);
      await mustRun('cp', ['--archive', `${join(this.#saved, name)}/.`, place]);
      await mustRun('sync', ['--file-system', place]);
    }
    await docker('start', ...this.containers);
    // a container remembers which files it has archived
    for (const container of this.containers)
      await docker('exec', container, 'rm', '-rf', '/var/spool/pgbackrest/archive');
    await this.leadByFirst();
  }

  async leadByFirst(): Promise<void> {
    await this.awaitStreams(servers.length - 1);
    if ((await this.project.primary()) === 'primary') return;
    const { status, output } = await this.project.npm('switchover', 'primary');
    if (status !== 0) throw new Error(output);
  }

  async awaitStreams(count: number): Promise<void> {
    const text = "select count(*) from pg_stat_replication where sync_state = 'quorum' and state = 'streaming'";
    const streams = async () => this.project.sqlAtPrimary(text).catch(String);
    await eventually(`${count} standbys to stream`, streams, (found) => found === String(count), 120_000);
  }

  get containers(): string[] {
    return servers.map((name) => this.project.container(name));
  }

  async close(): Promise<void> {
    rmSync(this.#saved, { recursive: true, force: true });
    await this.project.close();
  }

  #allPlaces(): [string, string][] {
    return [...this.#places, ['project', this.project.file('')]];
  }

  #begin(program: string, args: readonly string[]): Running {
    let group = 0;
    const options = { env: { CI: 'true' }, deadline: deployDeadline, started: (pid: number) => (group = pid) };
    return { ended: this.project.run(program, args, options), kill: () => process.kill(-group, 'SIGKILL') };
  }
}
