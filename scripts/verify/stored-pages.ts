/**
 * Finds hint bits that contradict the commit log, and pages that only some servers have.
 *
 * It must come before all other checks, and reads only files. A query on the primary sets hint bits, which logs the whole
 * page and overwrites it on every standby. That would hide a standby's damage, or destroy the last good copy.
 */
import type { Sql } from '../access/sql.js';
import type { Piece } from './files.js';
import type { Inspection, Subject } from './inspection.js';
import { ownersOf, type Owner } from './owners.js';
import { readStates } from './page-reading.js';
import { blamedOf, hintedOn, isSuspect, surplusOf, type PieceState, type Rounds, type States } from './page-states.js';
import type { Sweep } from './progress.js';
import type { Server } from './replay.js';
import { comparePieces, FileSweep } from './sweep.js';

const subject = { check: 'pages' } as const;

interface Suspect {
  readonly piece: Piece;
  readonly first: States<Server>;
}

interface Examined {
  readonly piece: Piece;
  readonly rounds: Rounds<Server>;
}

/** @returns the relations in which something was found, and that no query may read on the primary */
export async function checkStoredPages(
  inspection: Inspection,
  position: Sweep,
  progress: (line: string) => void,
): Promise<Owner[]> {
  // a server's commit log is complete only up to its replay
  await inspection.catchUp();
  return inspection.withSessions({}, async (sql) => {
    const scan = new Scan(inspection, sql);
    const all = await scan.suspects(position);
    const known = await ownersOf(inspection, sql, pathsOf(all));
    const suspects = all.filter(({ piece }) => known.has(piece.path));
    if (suspects.length === 0) return [];
    progress('a checkpoint, to read some pages again');
    const examined = await scan.examine(suspects);
    // a primary removes the files of a database that it drops or moves before it logs that
    const owners = await ownersOf(inspection, sql, pathsOf(examined));
    return byRelation(examined, owners).flatMap(({ owner, pieces }) => {
      const findings = [...hintFindings(inspection, owner, pieces), ...surplusFindings(inspection, owner, pieces)];
      inspection.findings.push(...findings);
      return findings.length > 0 ? [owner] : [];
    });
  });
}

function pathsOf(some: readonly { readonly piece: Piece }[]): string[] {
  return [...new Set(some.map(({ piece }) => piece.path))];
}

function byRelation(examined: readonly Examined[], owners: ReadonlyMap<string, Owner>) {
  const relations = new Map<string, { owner: Owner; pieces: Examined[] }>();
  for (const one of examined) {
    const owner = owners.get(one.piece.path);
    if (owner === undefined) continue;
    const key = `${owner.oid} ${owner.database}`;
    const relation = relations.get(key) ?? { owner, pieces: [] };
    relation.pieces.push(one);
    relations.set(key, relation);
  }
  return [...relations.values()];
}

class Scan {
  readonly #sweep: FileSweep;

  constructor(
    private readonly inspection: Inspection,
    private readonly sql: Sql,
  ) {
    this.#sweep = new FileSweep(inspection, sql, 'headers');
  }

  async suspects(position: Sweep): Promise<Suspect[]> {
    const mainForks = (await this.#sweep.list()).filter(({ path }) => !/_[a-z]+(\.\d+)?$/.test(path));
    const suspects: Suspect[] = [];
    await this.#sweep.run(mainForks, position, async (pieces) => {
      const statesOf = await this.#read(pieces);
      const some = pieces.map((piece) => ({ piece, first: statesOf(piece) })).filter(({ first }) => isSuspect(first));
      suspects.push(...some);
      return some.map(({ piece }) => piece);
    });
    return suspects.sort((one, other) => comparePieces(one.piece, other.piece));
  }

  async examine(suspects: readonly Suspect[]): Promise<Examined[]> {
    this.#sweep.keep(await this.inspection.checkpoint());
    const examined: Examined[] = [];
    const readTwice = async (some: readonly Suspect[]) => {
      const pieces = some.map(({ piece }) => piece);
      const second = await this.#read(pieces);
      await this.inspection.catchUp();
      const third = await this.#read(pieces);
      return some.map(({ piece, first }) => ({ piece, rounds: [first, second(piece), third(piece)] as const }));
    };
    await this.#sweep.again(suspects, readTwice, (some) => examined.push(...some));
    return examined;
  }

  /** A server that lacks a relation's first file is left out: that is plain damage, which the later checks name. */
  async #read(pieces: readonly Piece[]): Promise<(piece: Piece) => States<Server>> {
    const answers = await this.#sweep.ask(async (server) => readStates(this.sql, server, pieces));
    return (piece) => {
      const holders = [...answers].filter(([server]) => this.#sweep.has(server, piece.path.replace(/\.\d+$/, '')));
      return new Map(holders.map(([server, states]) => [server, states[pieces.indexOf(piece)] as PieceState]));
    };
  }
}

function hintFindings(inspection: Inspection, { database, relation, isHeap }: Owner, pieces: readonly Examined[]) {
  if (!isHeap) return [];
  const blocksOn = (server: Server) =>
    new Set(pieces.flatMap(({ piece, rounds }) => hintedOn(server, rounds).map((block) => piece.first + block)));
  const hinted = new Map(inspection.servers.map((server) => [server, blocksOn(server)]));
  return blamedOf(hinted).map((server) => {
    const blocks = [...(hinted.get(server) ?? [])];
    const problem = `wrong hint bits hide rows or show rows that do not exist, in ${pagesText(blocks.length)} from block ${blocks[0]} on`;
    return inspection.about(server, { ...subject, database, relation }, problem);
  });
}

/** Either side can be wrong: one has another relation's pages, or the other has lost some. */
function surplusFindings(inspection: Inspection, { database, relation, isIndex }: Owner, pieces: readonly Examined[]) {
  const { primary, standbys } = inspection;
  const count = (holder: Server, other: Server) =>
    pieces.reduce((sum, { rounds }) => sum + surplusOf(holder, other, rounds), 0);
  const place: Subject = { check: isIndex ? 'index' : 'contents', database, relation };
  return standbys.flatMap((standby) => {
    const [extra, missing] = [count(standby, primary), count(primary, standby)];
    const parts = [
      ...(extra > 0 ? [`it has ${pagesText(extra)} that the primary lacks`] : []),
      ...(missing > 0 ? [`the primary has ${pagesText(missing)} that it lacks`] : []),
    ];
    const problem = `its pages differ from those of ${primary.container}: ${parts.join(', and ')}`;
    return parts.length === 0 ? [] : [inspection.about(standby, place, problem)];
  });
}

function pagesText(count: number): string {
  return count === 1 ? '1 page' : `${count} pages`;
}
