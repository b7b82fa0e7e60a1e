/** What the engines have of one cluster. It goes by name, so that it also finds what has no label. */
import { eventually } from '../eventually.js';
import type { Asked } from '../missing-rows.js';
import { docker, dockerLines, run } from '../shell.js';
import type { Ground } from './ground.js';

export interface Server extends Asked {
  /** As the superuser, in database `app`. */
  sql(text: string): Promise<string>;
}

const psql = ['psql', '-U', 'postgres', '-d', 'app', '-XAtq', '-v', 'ON_ERROR_STOP=1', '-c'];
const kinds = [
  { list: ['ps', '--all'], format: '{{.Names}} {{.ID}} {{.State}}', remove: ['rm', '--force', '--volumes'] },
  { list: ['volume', 'ls'], format: '{{.Name}} volume', remove: ['volume', 'rm'] },
  { list: ['network', 'ls'], format: '{{.Name}} {{.ID}} network', remove: ['network', 'rm'] },
];

export class Engines {
  constructor(
    private readonly engines: Ground['engines'],
    private readonly prefix: string,
  ) {}

  /** A line for each container, volume and network, sorted. */
  async objects(): Promise<string[]> {
    const lists = this.engines.flatMap((engine) =>
      kinds.map(async ({ list, format }) => this.#list(engine, ...list, '--format', format)),
    );
    return (await Promise.all(lists)).flat().sort();
  }

  /** Those that run. */
  async servers(): Promise<Server[]> {
    const lists = this.engines.map(async (engine) => {
      const names = await this.#list(engine, 'ps', '--filter', 'label=pgraft.node', '--format', '{{.Names}}');
      return names.map((name) => serverOn(engine, name));
    });
    return (await Promise.all(lists)).flat();
  }

  /** @throws Error when no server is the primary */
  async primary(): Promise<Server> {
    for (const server of await this.servers())
      if ((await server.sql('select pg_is_in_recovery()').catch(() => undefined)) === 'f') return server;
    throw new Error(`no server of ${this.prefix} is the primary`);
  }

  /** What each container said last. */
  async logs(lines: number): Promise<string> {
    const tails: string[] = [];
    for (const engine of this.engines)
      for (const name of await this.#list(engine, 'ps', '--all', '--format', '{{.Names}}'))
        tails.push(`${name}:\n${(await run('docker', [...engine, 'logs', '--tail', `${lines}`, name])).output}`);
    return tails.join('');
  }

  async removeAll(): Promise<void> {
    const attempt = async () => {
      for (const engine of this.engines)
        for (const { list, remove } of kinds) {
          const ids = await this.#list(engine, ...list, '--quiet');
          if (ids.length > 0) await run('docker', [...engine, ...remove, ...ids]);
        }
      return this.objects();
    };
    await eventually('Docker to remove the cluster', attempt, (left) => left.length === 0, 60_000);
  }

  async #list(engine: readonly string[], ...args: string[]): Promise<string[]> {
    return dockerLines(...engine, ...args, '--filter', `name=${this.prefix}`);
  }
}

function serverOn(engine: readonly string[], name: string): Server {
  const sql = async (text: string) => docker(...engine, 'exec', name, ...psql, text);
  const query = async <Row>(text: string) =>
    JSON.parse(await sql(`select coalesce(json_agg(r), '[]') from (${text}) r`)) as Row[];
  return { name, sql, query };
}
