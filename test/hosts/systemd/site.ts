/** What a team has before it opens the guide: machines, a store with two buckets, and a receiver of the heartbeat. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { beforeEach, expect } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { openMinio, type Minio } from '../../support/minio.js';
import { blockIn } from '../../support/page-blocks.js';
import { Application } from '../application.js';
import { openRig, type Rig } from '../rig.js';
import { bridge, operatorAddress } from '../rig/network.js';
import { openDebianProxy } from './debian-proxy.js';
import { listenerIn } from './listener.js';
import { Machine } from './machine.js';
import { expectFirewalls, outsider } from './ports.js';
import { printed, program, Reader } from './reader.js';

export const prefix = 'shop-production';
export const deadline = 180_000;
export const diskMegabytes = 8_000;

/** For a script on a machine: the container of the cluster's server. */
export const server = `$(docker ps --quiet --filter label=pgraft.node --filter label=pgraft.cluster=${prefix})`;

const heartbeatPort = 8080;

/** The values of the guide's variables. */
const variables = {
  PGRAFT_S3_KEY: 'backups',
  PGRAFT_S3_SECRET: 'of-the-backups',
  AWS_ACCESS_KEY_ID: 'state',
  AWS_SECRET_ACCESS_KEY: 'of-the-state',
  SHOP_PRODUCTION_HEARTBEAT_URL: `http://${operatorAddress}:${heartbeatPort}/ping`,
};

export class Site {
  /** The address of each call of the heartbeat. */
  readonly callers: string[] = [];
  /** Those that have a server of the cluster, or are about to get one. */
  machines: readonly Machine[];
  /** By id. The others are installed when a test needs them. */
  private readonly all: readonly Machine[];
  private readonly servers: Server[] = [];
  private writing: Application<Machine> | undefined;

  private constructor(
    readonly rig: Rig,
    readonly reader: Reader,
    readonly store: Minio,
  ) {
    this.all = [1, 2, 3, 4, 5].map((id) => new Machine(id, rig));
    this.machines = this.all.slice(0, 3);
  }

  /** Three machines are on, and each has an empty disk. */
  static async open(options?: Parameters<typeof Reader.open>[1]): Promise<Site> {
    const rig = await openRig(0);
    await rig.network.operator.ip(`address add ${outsider}/24 dev ${bridge}`);
    const site = new Site(rig, ...(await Promise.all([Reader.open(rig, options), openBuckets(rig)])));
    const receiver = createServer(({ socket }, response) => {
      site.callers.push(socket.remoteAddress ?? '');
      response.end('OK');
    });
    await once(receiver.listen(await listenerIn(rig, heartbeatPort)), 'listening');
    site.servers.push(receiver, await openDebianProxy(rig));
    await site.onEach(async ({ id }) => site.install(id));
    return site;
  }

  get application(): Application<Machine> {
    if (this.writing === undefined) throw new Error('the application has not begun to write');
    return this.writing;
  }

  machine(id: number): Machine {
    const machine = this.all[id - 1];
    if (machine === undefined) throw new Error(`there is no machine ${id}`);
    return machine;
  }

  async install(id: number): Promise<Machine> {
    const machine = this.machine(id);
    await machine.install();
    await machine.addDisk(diskMegabytes);
    return machine;
  }

  /** A block of the guide with the store's endpoint, and with values for the variables. */
  filledIn(block: string): string {
    return block
      .replace('s3.example.com', this.store.endpoint)
      .replaceAll(/(\w+)=…/g, (_, name: keyof typeof variables) => `${name}=${variables[name]}`);
  }

  async onEach<T>(work: (machine: Machine) => Promise<T>): Promise<T[]> {
    return Promise.all(this.machines.map(work));
  }

  async url(options = ''): Promise<string> {
    const { stdout, output, status } = await this.reader.attempt(`${program} url ${options}`);
    expect(status, output).toBe(0);
    return stdout.trim();
  }

  /** The application also tries machine 4, which replaces a dead one. */
  async beginWriting(): Promise<void> {
    const hosts = { hosts: this.all.slice(0, 4), forward: this.rig.forward.bind(this.rig) };
    this.writing = await Application.begin(hosts, await this.url());
  }

  async aStandby(): Promise<Machine> {
    const primary = await this.application.primary();
    return this.machines.findLast((machine) => machine !== primary) ?? primary;
  }

  /** With no command but `status`, the cluster becomes healthy, and every server has every acknowledged row. @returns the status */
  async expectWhole(): Promise<string> {
    const isHealthy = ({ status, output }: { status: number; output: string }) =>
      status === 0 && output.includes('Failover safe now: yes');
    const { output } = await eventually('a healthy cluster', async () => this.reader.status(), isHealthy, deadline);
    expect(await this.application.damageOn(this.machines)).toEqual([]);
    return output;
  }

  async expectFirewalls(ports?: number[]): Promise<void> {
    await expectFirewalls(this.rig, this.machines, ports);
  }

  /** Machine 1 dies, and machine 4 takes its place by the guide. */
  async replaceFirstMachine(): Promise<void> {
    await Machine.cutPower([this.machine(1)]);
    this.machines = [...this.machines.slice(1), await this.install(4)];
    this.reader.edit(/hosts: .*\n/, printed('guide/disaster-recovery', 'Replace a dead machine', 'ts'));
    await this.reader.typeAndAgree(printed('guide/disaster-recovery', 'Replace a dead machine'));
    await this.expectWhole();
    const dead = this.machine(1).address;
    for (const rules of await this.onEach(async (one) => one.run(`nft list table inet pgraft-${prefix}`)))
      expect(rules.split('\n').filter((rule) => rule.includes(` ${dead} `))).toEqual([
        expect.stringContaining(`tcp dport 7001 ip saddr ${dead} accept`),
      ]);
  }

  async logs(): Promise<string> {
    const tails = `journalctl --no-pager --lines 30; nft list tables; docker ps --all; docker logs --tail 40 ${server}`;
    const logs = this.onEach(
      async (one) => `=== machine ${one.id}\n${await one.run(`set +e; (${tails}) 2>&1; true`).catch(String)}`,
    );
    return (await logs).join('\n');
  }

  async close(): Promise<void> {
    await this.writing?.load.end();
    await Promise.all(this.all.map(async (machine) => machine.remove()));
    for (const one of this.servers) one.close().closeAllConnections();
    await this.store.close();
    await this.rig.close();
    this.reader.close();
  }
}

/** Each test of the file needs what the one before has left, and would only wait for its deadlines without that. */
export function endAtFirstFailure(site: () => Site): void {
  let failed: string | undefined;
  beforeEach(({ onTestFailed, task }) => {
    if (failed !== undefined) throw new Error(`an earlier test has failed: ${failed}`);
    onTestFailed(async () => {
      failed = task.name;
      console.error(await site().logs());
    });
  });
}

/** The keys of each bucket have only the rights that the guide gives them. */
async function openBuckets(rig: Rig): Promise<Minio> {
  const endsWithTest = ['setpriv', '--pdeathsig', 'KILL'];
  const store = await openMinio(operatorAddress, (command) =>
    rig.network.operator.enter([...endsWithTest, ...command]),
  );
  await store.mc('mb', 'store/shop', 'store/shop-state');
  const backups = blockIn('guide/bucket.md', 'Rights', 'json').replace('shop/postgres/*', 'shop/*');
  await store.addUser(variables.PGRAFT_S3_KEY, variables.PGRAFT_S3_SECRET, JSON.parse(backups));
  const state = blockIn('guide/team.md', 'The state in a bucket', 'json');
  await store.addUser(variables.AWS_ACCESS_KEY_ID, variables.AWS_SECRET_ACCESS_KEY, JSON.parse(state));
  return store;
}
