/** An application that writes to a deployed cluster on test hosts, and knows which rows were acknowledged. */
import type pg from 'pg';
import type { Endpoint } from '../../cluster/endpoints.js';
import { goesOn, unhurried } from '../faults/verify.js';
import { eventually } from '../support/eventually.js';
import { everyStandbyReplayed, missingOn, type Asked } from '../support/missing-rows.js';
import { encrypted, readUrl, type Login } from '../support/primary-connection.js';
import { queryOnce } from '../support/query.js';
import { run, type Ended } from '../support/shell.js';
import { WriteLoad } from '../support/write-load.js';
import { findStale } from '../support/write-record.js';
import type { Rig, TestHost } from './rig.js';
import type { Command } from './rig/namespaces.js';

const deadline = 120_000;
const queryDeadline = 10_000;

/** Test hosts, or machines with systemd. */
interface Hosts<Host> extends Pick<Rig, 'forward'> {
  readonly hosts: readonly Host[];
}

type Addressed = Pick<TestHost, 'id' | 'address'>;

export class Application<Host extends Addressed = TestHost> {
  private constructor(
    private readonly endpoints: ReadonlyMap<Host, Endpoint>,
    private readonly login: Login,
    readonly load: WriteLoad,
  ) {}

  /** It tries every host of the rig, also those that have no server yet or any more. @param url gives login and port */
  static async begin<Host extends Addressed>(rig: Hosts<Host>, url: string): Promise<Application<Host>> {
    const { login, endpoints: printed } = readUrl(url);
    const port = printed[0]?.port ?? 0;
    const endpoints = new Map<Host, Endpoint>();
    for (const host of rig.hosts) endpoints.set(host, encrypted(await rig.forward(host, port)));
    const options = { endpoints: [...endpoints.values()], login, clients: 2, pace: 50, retry: unhurried };
    return new Application(endpoints, login, await WriteLoad.begin(options));
  }

  server(host: Host): Asked {
    const endpoint = this.endpoints.get(host);
    if (endpoint === undefined) throw new Error(`host ${host.id} is newer than the application`);
    return {
      name: `host ${host.id}`,
      query: async <Row extends pg.QueryResultRow>(text: string, values: readonly unknown[] = []) =>
        queryOnce<Row>(endpoint, this.login, text, values, queryDeadline),
    };
  }

  /** Once writes are acknowledged, the host that has taken the newest. A server's id is its host's. */
  async primary(): Promise<Host> {
    await goesOn(this.load, deadline);
    const id = this.load.acknowledgedWrites().at(-1)?.server;
    const host = [...this.endpoints.keys()].find((one) => one.id === id);
    if (host === undefined) throw new Error(`the newest write was taken by server ${id ?? 'none'}`);
    return host;
  }

  /** A sentence for each row that one of these hosts lacks or has twice, or that a deposed primary acknowledged. */
  async damageOn(hosts: readonly Host[]): Promise<string[]> {
    const primary = await this.primary();
    const acknowledged = this.load.acknowledgedWrites();
    const standbys = hosts.filter((host) => host !== primary).map((host) => this.server(host));
    await everyStandbyReplayed(this.server(primary), standbys, deadline);
    const missing = hosts.map(async (host) => missingOn(this.server(host), acknowledged, this.load, this.login));
    return [...(await Promise.all(missing)).flat(), ...findStale(acknowledged).map((stale) => JSON.stringify(stale))];
  }
}

/** One statement through libpq. @param from the client's place, such as `rig.asOperator` */
export async function psql(from: (command: readonly string[]) => Command, url: string, text: string): Promise<Ended> {
  const [program, ...args] = from(['psql', '-XAtq', '--no-password', '--command', text, url]);
  return run(program, args);
}

/** The same, repeated until it works. @returns its result */
export async function eventuallyAsk(...args: Parameters<typeof psql>): Promise<string> {
  const answer = await eventually(
    args[2],
    async () => psql(...args),
    ({ status }) => status === 0,
    deadline,
  );
  return answer.stdout.trim();
}

/** A libpq URL with other values for parameters that it has. */
export function withParameters(url: string, values: Readonly<Record<string, string>>): string {
  return Object.entries(values).reduce((changed, [name, value]) => {
    const parameter = new RegExp(`(?<=[?&]${name}=)[^&]*`);
    if (!parameter.test(changed)) throw new Error(`the URL has no ${name}`);
    return changed.replace(parameter, encodeURIComponent(value));
  }, url);
}
