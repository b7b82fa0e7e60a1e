/** An application that writes all the time, with what `url` printed after the last step. */
import { expect } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { missingOn } from '../../support/missing-rows.js';
import { encrypted, readUrl, type Login } from '../../support/primary-connection.js';
import { WriteLoad } from '../../support/write-load.js';
import type { Acknowledged } from '../../support/write-record.js';
import { sitesOf } from './model.js';
import type { Team } from './team.js';

const deadline = 120_000;

export class Application {
  #running: { readonly load: WriteLoad; readonly login: Login } | undefined;
  /** The ids of rows that no archive had when all servers were lost. */
  readonly #excused = new Set<number>();

  constructor(private readonly team: Team) {}

  /** Its URL has the servers of both sites, so that it would also write to one that was replaced. */
  async connect(): Promise<void> {
    const { team } = this;
    const [own, ...others] = await Promise.all(
      sitesOf(team.model).map(async (site) => readUrl(await team.must('url', { site }))),
    );
    if (own === undefined) throw new Error('no site serves');
    const { login } = own;
    const plain = [own, ...others].flatMap(({ endpoints }) => endpoints);
    const endpoints = team.model.on.includes('tls') ? plain.map(encrypted) : plain;
    const patience = { connect: 15_000, statement: 15_000 };
    const load =
      this.#running?.load ?? (await WriteLoad.begin({ endpoints, login, clients: 1, pace: 100, retry: 200, patience }));
    load.redirect(endpoints, login);
    this.#running = { load, login };
  }

  acknowledged(): Acknowledged[] {
    return this.#running?.load.acknowledgedWrites().filter(({ id }) => !this.#excused.has(id)) ?? [];
  }

  /** `lose` first has the archive get all that is acknowledged. What is acknowledged after its beginning may be lost. */
  async surviving(lose: () => Promise<void>): Promise<void> {
    const safe = new Set(this.acknowledged());
    await lose();
    for (const write of this.acknowledged()) if (!safe.has(write)) this.#excused.add(write.id);
  }

  async awaitWrite(): Promise<void> {
    const count = () => this.acknowledged().length;
    const before = count();
    await eventually('a write of the application', count, (now) => now > before, deadline);
  }

  /** That server has each of these rows once. */
  async expectRows(server: string, acknowledged: readonly Acknowledged[]): Promise<void> {
    if (this.#running === undefined) throw new Error('the application has never connected');
    const sql = this.team.sqlIn('app', server);
    const query = async <Row>(text: string) =>
      JSON.parse(await sql(`select coalesce(json_agg(r), '[]') from (${text}) r`)) as Row[];
    const { load, login } = this.#running;
    expect(await missingOn({ name: server, query }, acknowledged, load, login)).toEqual([]);
  }

  async end(): Promise<void> {
    await this.#running?.load.end();
  }
}
