/** The scenes of the simple and the extended protocol. */
import { isMomentary, mayHaveTextParameter, mayShareQuery, momentary } from './allowed.js';
import {
  bind,
  close,
  closePortal,
  describe,
  describePortal,
  execute,
  flush,
  functionCall,
  int4,
  parse,
  query,
  sync,
  type Request,
} from './requests.js';
import { command, step, type Scene, type Stage } from './scene.js';
import { anyStatement, deallocation, statementNames, transactionControl, valuesFor } from './statements.js';
import { hasAnswer, type Transcript } from './transcript.js';

const portals = ['', '', '', 'p1', 'p2'];
const oids = { int8: 20, int4: 23, text: 25, int4div: 154, textcat: 1258 };

/** The SQL of each name that the session probably has. A wrong guess only leads to an error, which is compared too. */
function preparedIn({ exchanges }: Transcript): Map<string, string> {
  const prepared = new Map<string, string>();
  for (const exchange of exchanges) {
    const { type, statement, sql = '' } = exchange.request;
    if (type === 'Q' && !exchange.isSkipped) prepared.delete('');
    if (hasAnswer(exchange, 'CDEALLOCATE ALL') || hasAnswer(exchange, 'CDISCARD ALL'))
      for (const name of statementNames) prepared.delete(name);
    if (statement === undefined) continue;
    if (hasAnswer(exchange, '1')) prepared.set(statement, sql);
    if (hasAnswer(exchange, '3') || hasAnswer(exchange, 'E26000')) prepared.delete(statement);
  }
  return prepared;
}

/** Draws the parts of one pipeline. Most of them are meant to succeed, and some use a name that is missing or taken. */
class Pipeline {
  readonly #prepared: Map<string, string>;
  /**
   * The last named portal. The unnamed one is only used behind its Bind: after a failed Query in a transaction, an Execute
   * of it can crash PostgreSQL 17.12.
   */
  #portal = 'p1';

  constructor(private readonly stage: Stage) {
    this.#prepared = preparedIn(stage.transcript);
  }

  part(): Request[] {
    const { dice } = this.stage;
    return dice.weighted<() => Request[]>([
      [6, () => this.#parseAnd((name) => this.#run(name))],
      [4, () => this.#parseAnd((name) => (dice.oneIn(2) ? [describe(name)] : []))],
      [10, () => this.#withStatement((name) => this.#run(name))],
      [2, () => this.#withStatement((name) => [describe(name)])],
      [1, () => this.#withStatement((name) => this.#close(name))],
      [1, () => [dice.pick([execute(this.#portal, 2), describePortal(this.#portal), closePortal(this.#portal)])]],
      [1, () => [dice.oneIn(2) ? this.#query() : call(this.stage)]],
    ])();
  }

  #query(): Request {
    this.#prepared.delete('');
    return query(anyStatement(this.stage));
  }

  #close(name: string): Request[] {
    this.#prepared.delete(name);
    return [close(name)];
  }

  #anyName(): string {
    return this.stage.dice.oneIn(3) ? '' : this.stage.dice.pick(statementNames);
  }

  #withStatement(use: (name: string) => Request[]): Request[] {
    const { dice } = this.stage;
    if (dice.oneIn(20)) return use(this.#anyName());
    const names = ['', ...statementNames].filter((name) => this.#prepared.has(name));
    return names.length > 0 ? use(dice.pick(names)) : this.#parseAnd(use);
  }

  #parseAnd(use: (name: string) => Request[]): Request[] {
    const { dice } = this.stage;
    const name = this.#anyName();
    const sql = anyStatement(this.stage);
    const oidsOfFirst = [0, oids.int4, oids.int8, ...(mayHaveTextParameter(sql) ? [oids.text] : [])];
    const types = sql.includes('$1') && !dice.oneIn(4) ? [dice.pick(oidsOfFirst)] : [];
    const isTaken = [...this.#prepared.keys()].some((other) => other.slice(0, 63) === name.slice(0, 63));
    const freeing = name !== '' && isTaken && !dice.oneIn(25) ? [close(name)] : [];
    this.#prepared.set(name, sql);
    return [...freeing, parse(name, sql, types), ...use(name)];
  }

  #run(name: string): Request[] {
    const { dice } = this.stage;
    const portal = dice.pick(portals);
    if (portal !== '') this.#portal = portal;
    return [
      ...(portal !== '' && !dice.oneIn(8) ? [closePortal(portal)] : []),
      bind(name, portal, valuesFor(dice, this.#prepared.get(name) ?? ''), dice.oneIn(6)),
      ...(dice.oneIn(2) ? [describePortal(portal)] : []),
      ...(dice.oneIn(5) ? dice.several(0, 3, () => execute(portal, dice.between(1, 4))) : [execute(portal)]),
    ];
  }
}

function call({ dice }: Stage): Request {
  return dice.oneIn(2)
    ? functionCall(oids.int4div, [int4(12), String(dice.between(0, 4))])
    : functionCall(oids.textcat, ['f'.repeat(dice.size()), 'end']);
}

export const pipeline: Scene = function* (stage) {
  const { dice } = stage;
  if (isMomentary(preparedIn(stage.transcript).get('') ?? '')) yield step(close(''), sync);
  const drawn = new Pipeline(stage);
  const batch = (most: number) => dice.several(1, most, () => drawn.part()).flat();
  for (let steps = dice.between(1, 4); steps > 0; steps--) {
    while (dice.oneIn(4)) yield step(...batch(2), flush);
    yield step(...dice.several(1, dice.pick([1, 1, 4]), () => [...batch(dice.pick([1, 3, 8])), sync]).flat());
  }
};

export const simple: Scene = function* (stage) {
  const { dice } = stage;
  const statements = dice.several(1, 3, () => anyStatement(stage));
  if (dice.oneIn(5)) yield step(call(stage));
  else yield step(...(dice.oneIn(2) ? statements.map(query) : [query(statements.filter(mayShareQuery).join(';'))]));
};

export const transaction: Scene = function* (stage) {
  yield command(stage, transactionControl(stage.dice));
};

export const deallocate: Scene = function* (stage) {
  yield command(stage, deallocation(stage.dice));
};

/** A portal and a cursor are read piece by piece, each also through the other's commands. */
export const cursors: Scene = function* (stage) {
  const { dice } = stage;
  const rows = `select n, ${stage.session} from generate_series(1, 20) n`;
  yield command(stage, 'begin');
  yield dice.oneIn(2)
    ? step(parse('', rows), bind('', 'piecewise'), sync)
    : command(stage, `declare piecewise cursor for ${rows}`);
  for (let reads = dice.between(1, 4); reads > 0; reads--)
    yield dice.oneIn(3) ? command(stage, momentary('fetch 3 from piecewise')) : step(execute('piecewise', 7), sync);
  yield command(stage, dice.pick(['commit', 'rollback']));
  if (dice.oneIn(3)) yield step(execute('piecewise'), sync);
};

/** The unnamed portal is read across a Flush or, in a transaction, across a Sync. */
export const suspendedPortal: Scene = function* (stage) {
  const { dice, session, transcript } = stage;
  const pause = dice.pick([flush, sync]);
  if (pause === sync) yield command(stage, 'begin');
  yield step(parse('', `select n, ${session} from generate_series(1, 9) n`), bind(''), pause);
  const isBound = hasAnswer(transcript.exchanges.at(-2), '2');
  for (let reads = isBound ? dice.between(1, 4) : 0; reads > 0; reads--) yield step(execute('', 3), pause);
  yield step(sync);
};

/** A server connection keeps 200 statements, so the pool has to close some and to prepare them again. */
export const manyStatements: Scene = function* ({ dice, session }) {
  const names = dice.several(210, 260, (index) => `many${index}`);
  const owner = dice.pick([session, -1]);
  const parses = names.flatMap((name) => [close(name), parse(name, `select '${name}', ${owner}`)]);
  while (parses.length > 0) yield step(...parses.splice(0, 2 * dice.between(20, 260)), sync);
  for (let batches = 4; batches > 0; batches--) {
    const runs = dice.several(1, 60, () => [bind(dice.pick(names)), execute()]);
    if (dice.oneIn(3)) runs.splice(dice.between(0, runs.length), 0, [execute('missing')]);
    yield step(...runs.flat(), sync);
  }
};

/** As a driver's batch on a wide table: all clients prepare the same texts, and the descriptions cross the pool's buffer. */
export const wideBatch: Scene = function* ({ dice }) {
  const names = dice.several(3, 12, (index) => `wide${index}`);
  const prepare = (name: string) => [parse(name, `select *, '${name}' from pg_class where oid = 0`), describe(name)];
  yield step(...names.flatMap(prepare), sync);
  yield step(...names.flatMap((name) => [bind(name), describePortal(), execute()]), sync);
  yield step(...names.map(close), sync);
};
