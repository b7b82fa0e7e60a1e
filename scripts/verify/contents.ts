/**
 * Compares the rows of a table between the primary and each standby. Physical replication keeps every row in the same
 * place, so ranges of blocks are compared by a hash. Where hashes differ, as they also do under writes, rows.ts decides.
 */
import { isSame, type Finding } from '../access/verification.js';
import { blocksFor, bytesIn, rangesFrom, rangesOf, type Range, type TableSize } from './blocks.js';
import type { Database, Relation } from './catalog.js';
import type { TablePosition } from './progress.js';
import type { Reader } from './reader.js';
import type { Server } from './replay.js';
import { areEqual, differenceOf, type Difference, type Reading } from './rows.js';

/** Bytes that one statement reads, and bytes that one hash covers. */
const statementBytes = 8 * 1024 ** 2;
const sliceBytes = 32 * 1024;
/** Slices whose rows are held in memory together. */
const slicesAtOnce = 64;
/** More differing rows than these tell the operator nothing new. */
const mostRows = 10_000;
/** How often DDL may come between the readings of the same rows. */
const mostDisturbances = 5;

interface ContentsCheck {
  readonly reader: Reader;
  readonly size: TableSize;
  /** Those that can read the table. */
  readonly standbys: readonly Server[];
}

export async function compareContents(
  database: Database,
  table: Relation,
  { reader, size, standbys }: ContentsCheck,
  position: TablePosition,
): Promise<void> {
  const comparison = new Comparison(database, reader, table, standbys);
  const { jobs } = database.inspection;
  const step = blocksFor(sliceBytes, size);
  const slicesOf = ({ from, to }: Range) => rangesOf({ from, to: Math.min(to, size.blocks) }, step, to >= size.blocks);
  await jobs.each(
    rangesFrom(position.block, blocksFor(statementBytes, size), size, () => comparison.hasStandbys),
    async (range) => jobs.run({ rows: bytesIn(range, size) }, async () => comparison.compare(slicesOf(range))),
    ({ to }) => (position.block = Math.min(to, Math.max(size.blocks, position.block))),
  );
  comparison.record();
}

class Comparison {
  /** The standbys that are still being compared. */
  #standbys: readonly Server[];
  readonly #differences = new Map<Server, Difference>();
  readonly #findings = new Map<Server, Finding>();

  constructor(
    private readonly database: Database,
    private readonly reader: Reader,
    private readonly table: Relation,
    standbys: readonly Server[],
  ) {
    this.#standbys = standbys;
  }

  get hasStandbys(): boolean {
    return this.#standbys.length > 0;
  }

  async compare(ranges: readonly Range[]): Promise<void> {
    if (!this.hasStandbys) return;
    const { primary } = this.database.inspection;
    const hashes = await this.#ask([primary, ...this.#standbys], async (server) =>
      this.reader.hashes(server, this.table, ranges),
    );
    const differs = (index: number) => (standby: Server) =>
      hashes.get(standby)?.[index] !== hashes.get(primary)?.[index];
    const suspects = ranges.filter((_, index) => this.#standbys.some(differs(index)));
    while (suspects.length > 0 && this.#standbys.length > 0) await this.#compareRows(suspects.splice(0, slicesAtOnce));
  }

  /** Also called at each difference: the run may be stopped, and its reads may have overwritten the evidence. */
  record(): void {
    const { inspection } = this.database;
    const subject = this.database.subject('contents', this.table);
    const differedEarlier = (standby: Server) =>
      inspection.findings.some((one) => isSame(one, inspection.about(standby, subject, '')));
    const equal = this.#standbys.filter((standby) => !this.#differences.has(standby) && !differedEarlier(standby));
    const others = [inspection.primary, ...equal].map(({ container }) => container).join(', ');
    for (const [standby, difference] of this.#differences) {
      const { missing, extra, changed } = difference;
      const counts = Object.entries({ missing, extra, changed }).filter(([, rows]) => rows.length > 0);
      const figures = counts.map(([word, rows]) => `${rows.length} ${word}`).join(', ');
      const problem = `its rows differ from those of ${others}: ${countOf(difference) >= mostRows ? 'at least ' : ''}${figures}`;
      const finding = { ...inspection.about(standby, subject, problem), row: changed[0] ?? missing[0] ?? extra[0] };
      // a resumed run repeats the ranges that were under way
      const recorded =
        this.#findings.get(standby) ??
        inspection.findings.find((one) => isSame(one, finding) && one.row === finding.row);
      if (recorded === undefined) inspection.findings.push(finding);
      this.#findings.set(standby, Object.assign(recorded ?? finding, finding));
    }
  }

  async #compareRows(ranges: readonly Range[]): Promise<void> {
    const { inspection } = this.database;
    let undecided = this.#standbys;
    for (let count = 0; count < mostDisturbances && undecided.length > 0; count += 1) {
      undecided = await this.#readInTurns(ranges, undecided);
    }
    this.#standbys = this.#standbys.filter((standby) => !undecided.includes(standby));
    await inspection.skip(undecided, this.database.subject('contents', this.table), 'it was altered again and again');
  }

  /** @returns the standbys whose readings DDL has disturbed */
  async #readInTurns(ranges: readonly Range[], standbys: readonly Server[]): Promise<Server[]> {
    const { inspection } = this.database;
    const { primary } = inspection;
    const read = async (server: Server) => this.#read(server, ranges);
    const first = (await this.#ask([primary], read)).get(primary);
    if (first === undefined) return [];
    await inspection.catchUp();
    const early = await this.#ask(standbys, read);
    const suspects = [...early].filter(([, reading]) => !areEqual(first, reading)).map(([standby]) => standby);
    if (suspects.length === 0) return [];
    for (const standby of suspects) {
      await this.#ask([standby], async () => inspection.tools.replay.awaitCommitsOf(standby));
    }
    const second = (await this.#ask([primary], read)).get(primary);
    if (second === undefined) return [];
    await inspection.catchUp();
    const late = await this.#ask(
      suspects.filter((standby) => this.#standbys.includes(standby)),
      read,
    );
    const disturbed: Server[] = [];
    for (const [standby, before] of early) {
      const after = late.get(standby);
      if (after === undefined) continue;
      const difference = differenceOf([first, second], [before, after], this.table.system);
      if (difference === undefined) disturbed.push(standby);
      else if (countOf(difference) > 0) {
        await this.database.updateName(this.table);
        this.#add(standby, difference);
      }
    }
    return disturbed;
  }

  async #read(server: Server, ranges: readonly Range[]): Promise<Reading> {
    const [shape = '', ...rows] = await this.reader.rows(server, this.table, ranges);
    return { shape, rows: new Map(rows.map((text) => text.split('=') as [string, string])) };
  }

  /** A server that gives no answer is not asked again. Without the primary, none is. */
  async #ask<T>(servers: readonly Server[], work: (server: Server) => Promise<T>): Promise<Map<Server, T>> {
    const { inspection } = this.database;
    const subject = this.database.subject('contents', this.table);
    const answers = await inspection.ask(servers, subject, work);
    const isSilent = (server: Server) => servers.includes(server) && !answers.has(server);
    this.#standbys = this.#standbys.filter((standby) => !isSilent(standby));
    if (isSilent(inspection.primary)) {
      await inspection.skip(this.#standbys, subject, 'the primary cannot read it');
      this.#standbys = [];
    }
    return answers;
  }

  #add(standby: Server, more: Difference): void {
    const { missing = [], extra = [], changed = [] } = this.#differences.get(standby) ?? {};
    const sum = {
      missing: [...missing, ...more.missing],
      extra: [...extra, ...more.extra],
      changed: [...changed, ...more.changed],
    };
    this.#differences.set(standby, sum);
    if (countOf(sum) >= mostRows) this.#standbys = this.#standbys.filter((other) => other !== standby);
    this.record();
  }
}

function countOf({ missing, extra, changed }: Difference): number {
  return missing.length + extra.length + changed.length;
}
