/** The team's applications. They keep the passwords and the CA of the first deploy, and always verify the servers. */
import { readFileSync } from 'node:fs';
import type pg from 'pg';
import { expect } from 'vitest';
import { example, outcomeOf } from '../../support/declared-roles.js';
import { eventually } from '../../support/eventually.js';
import { missingOn, type Asked } from '../../support/missing-rows.js';
import { readUrl, type Login } from '../../support/primary-connection.js';
import { WriteLoad } from '../../support/write-load.js';
import { insertWithSite } from '../sites/two-sites.js';
import type { Team } from './team.js';

/** The first of each kind, on the loopback. */
export interface SitePorts {
  readonly postgres: number;
  readonly pool: number;
  readonly session: number;
  readonly health: number;
}

const deadline = 120_000;
const host = '127.0.0.1';
const readChanges = "select string_agg(data, E'\\n') from pg_logical_slot_get_changes('audit', null, null)";
const slotCopies = "select count(*) from pg_replication_slots where slot_name = 'audit' and not temporary";

export class Clients {
  readonly #logins = new Map<string, Login>();
  #ca = '';
  #load: WriteLoad | undefined;
  #orders = 0;
  #hasSlot = false;

  constructor(private readonly team: Team) {}

  /** It writes rows as `app`, and has the servers of both sites in its URL. */
  get load(): WriteLoad {
    if (this.#load === undefined) throw new Error('no cluster is deployed');
    return this.#load;
  }

  /** Call it after the first deploy. */
  async begin(): Promise<void> {
    const url = await this.team.must('url');
    this.#ca = readFileSync(new URLSearchParams(url.split('?')[1]).get('sslrootcert') ?? '', 'utf8');
    const { login } = readUrl(url);
    this.#logins.set('app', login);
    for (const role of Object.keys(example.roles)) await this.learnPassword(role);
    await this.#must('shop', 'create table orders (id int primary key)');
    await this.createSlot();
    const { east, west } = this.team.ports;
    const ports = [east.postgres, east.postgres + 1, east.postgres + 2, west.postgres];
    this.#load = await WriteLoad.begin({
      endpoints: ports.map((port) => ({ host, port, ssl: { ca: this.#ca } })),
      login,
      clients: 1,
      pace: 100,
      retry: 200,
      loyal: true,
      loyalPace: 1_000,
      patience: { connect: 15_000, statement: 15_000 },
      insert: insertWithSite,
    });
  }

  /** Takes what `url` prints for that role now. */
  async learnPassword(role: string): Promise<void> {
    this.#logins.set(role, readUrl(await this.team.must('url', '--role', role, '--database', 'shop')).login);
  }

  /** @param port @default - the session address of the site that serves */
  login(role: string, port = this.team.ports[this.team.serving].session): pg.ClientConfig & Login {
    const login = this.#logins.get(role);
    if (login === undefined) throw new Error(`no client knows the password of ${role}`);
    return { ...login, host, port, ssl: { ca: this.#ca } };
  }

  async createSlot(): Promise<void> {
    await this.#must('cdc', "select pg_create_logical_replication_slot('audit', 'test_decoding', failover => true)");
    this.#hasSlot = true;
  }

  async dropSlot(): Promise<void> {
    await this.#must('cdc', "select pg_drop_replication_slot('audit')");
    this.#hasSlot = false;
  }

  /** Writes go on, and every server has each acknowledged row once. */
  async expectRows(): Promise<void> {
    const { load, team } = this;
    const before = load.acknowledged;
    await eventually('a write', () => load.acknowledged > before, Boolean, deadline);
    const acknowledged = load.acknowledgedWrites();
    await team.awaitReplay();
    const missing = (await team.servers()).map(async (server) =>
      missingOn(this.#asked(server), acknowledged, load, this.login('app')),
    );
    expect((await Promise.all(missing)).flat()).toEqual([]);
  }

  /** One role orders through the pool, another reads all orders, and the consumer gets the new one. */
  async expectShop(): Promise<void> {
    const { pool } = this.team.ports[this.team.serving];
    const id = ++this.#orders;
    expect(await outcomeOf(this.login('shop', pool), `insert into orders values (${id}) returning id`)).toBe(`${id}`);
    expect(await outcomeOf(this.login('analyst'), 'select count(*) from orders')).toBe(`${id}`);
    if (!this.#hasSlot) return;
    expect(await outcomeOf(this.login('cdc'), readChanges)).toContain(`public.orders: INSERT: id[integer]:${id}\n`);
    // a standby's copy counts only once the consumer has moved on
    const copies = async () => {
      await this.#must('cdc', readChanges);
      return this.team.askEach(slotCopies);
    };
    await eventually('the slot on each server', copies, (counts) => counts.every((count) => count === '1'), deadline);
  }

  async end(): Promise<void> {
    await this.#load?.end();
  }

  async #must(role: string, statement: string): Promise<void> {
    expect(await outcomeOf(this.login(role), `${statement}; select 'done'`)).toBe('done');
  }

  #asked(name: string): Asked {
    const query = async <Row>(text: string) => {
      const rows = await this.team.sites.ask(name, `select coalesce(json_agg(r), '[]') from (${text}) r`);
      if (rows === undefined) throw new Error(`${name} does not answer`);
      return JSON.parse(rows) as Row[];
    };
    return { name, query };
  }
}
