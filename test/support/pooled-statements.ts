/**
 * What a pool must answer to clients that prepare statements by protocol (images/pooler/pgbouncer). A pool hands out the
 * server connection that was free last. So in an otherwise quiet pool, clients that take turns share one connection.
 */
import type pg from 'pg';
import { expect } from 'vitest';
import { withClients, type Case } from './pool-cases.js';
import { bind, close, describe, describePortal, execute, flush, parse, query, sync, type Wire } from './wire.js';

const mebibyte = 1024 * 1024;
const select = (word: string, padding = 0) => `select /*${' '.repeat(padding)}*/ '${word}' as ${word}`;
const run = (name = '') => [bind(name), execute, sync];
const rowOf = (word: string, state = 'I') => ['bindComplete', `row ${word}`, 'SELECT 1', `ready ${state}`];
const noStatement = ['error 26000', 'ready I'];
/** Fails when it is parsed, and leaves the unnamed statement alone. The server then skips all up to the next Sync. */
const failure = [parse('nonsense', 'failure'), close('failure')];

async function prepare(client: Wire, sql: string, name = ''): Promise<void> {
  expect(await client.ask(parse(sql, name), sync)).toEqual(['parseComplete', expect.stringMatching(/^ready [IT]/)]);
}

const unnamed: Record<string, Case> = {
  async 'a Bind and a Describe get the own statement after another client has parsed'(client, other) {
    await prepare(client, select('own'));
    await prepare(other, select('others'));
    expect(await client.ask(...run())).toEqual(rowOf('own'));
    expect(await other.ask(describe(), sync)).toEqual(['parameterDescription', 'columns others', 'ready I']);
    expect(await client.ask(...run(), ...run())).toEqual([...rowOf('own'), ...rowOf('own')]);
  },

  async 'the statement follows its client to another server connection'(client, other) {
    await prepare(client, select('own'));
    await other.ask(query('begin'));
    expect(await client.ask(...run())).toEqual(rowOf('own'));
    await other.ask(query('rollback'));
  },

  async 'the statement survives the SET with which the pool serves another client'(client, _, open) {
    const named = await open({ application_name: 'another' });
    await prepare(client, select('own'));
    await prepare(named, select('others'), 'named');
    expect(await client.ask(...run())).toEqual(rowOf('own'));
  },

  async 'a client that has never parsed gets an error'(client, other) {
    for (const messages of [run(), [describe(), sync]]) {
      await prepare(other, select('others'));
      expect(await client.ask(...messages)).toEqual(noStatement);
      expect(await other.ask(...run())).toEqual(rowOf('others'));
    }
  },

  async 'a Query, a Close and a failed Parse end the statement'(client, other) {
    for (const ending of [[query('select')], [close(), sync], [parse('nonsense'), sync]]) {
      await prepare(client, select('own'));
      await client.ask(...ending);
      await prepare(other, select('others'));
      expect(await client.ask(...run())).toEqual(noStatement);
    }
  },

  async "a pipeline whose Parse or Close has no effect does not get another client's statement"(client, other) {
    const afterFirstSync = async (...messages: Buffer[]) => {
      await prepare(other, select('others'));
      const answers = await client.ask(...messages, sync, ...run());
      return answers.slice(answers.indexOf('ready I') + 1);
    };
    expect(await afterFirstSync(...failure, parse(select('own')))).toEqual(noStatement);
    expect(await afterFirstSync(...failure, close())).toEqual(noStatement);
    // the server refuses bytes that are not UTF-8 before it drops its unnamed statement
    expect(await afterFirstSync(parse(Buffer.from([0xff])))).toEqual(noStatement);
    await prepare(client, select('own'));
    expect(await afterFirstSync(...failure, parse(select('skipped')), close())).toEqual(rowOf('own'));
  },

  async 'a Bind that was skipped can be repeated'(client, other) {
    await prepare(client, select('own'));
    await prepare(other, select('others'));
    expect(await client.ask(...failure, ...run())).toEqual(['error 42601', 'ready I']);
    expect(await client.ask(...run())).toEqual(rowOf('own'));
  },

  async "statements of every size around the pool's buffer are kept"(client, other) {
    for (const padding of [4_000, 4_066, 4_067, 4_068, 8_192, 100_000, mebibyte]) {
      await prepare(client, select('own', padding));
      await prepare(other, select('others'));
      expect(await client.ask(...run())).toEqual(rowOf('own'));
    }
  },

  async 'a statement that is too large to keep works in one go, and gives an error once it is gone'(client, other) {
    expect(await client.ask(parse(select('own', 16 * mebibyte)), ...run())).toEqual(['parseComplete', ...rowOf('own')]);
    await prepare(other, select('others'));
    expect(await client.ask(...run())).toEqual(noStatement);
  },

  async 'large statements give way to newer ones, and small ones do not'(client, other, open) {
    await prepare(client, select('small'));
    await prepare(other, select('oldest', 5 * mebibyte));
    const newer = await Promise.all([open(), open(), open(), open()]);
    for (const one of newer) await prepare(one, select('newer', 15 * mebibyte));
    expect(await other.ask(...run())).toEqual(noStatement);
    expect(await client.ask(...run())).toEqual(rowOf('small'));
    expect(await newer[0].ask(...run())).toEqual(rowOf('newer'));
  },
};

/** The ways in which drivers send SQL, and the answers that come before the command's tag. */
const ways = [
  { send: (sql: string) => [query(sql)], before: [] },
  {
    send: (sql: string) => [parse(sql), bind(), describePortal, execute, sync],
    before: ['parseComplete', 'bindComplete', 'noData'],
  },
  {
    send: (sql: string) => [close('command'), parse(sql, 'command'), ...run('command')],
    before: ['closeComplete', 'parseComplete', 'bindComplete'],
  },
];

const named: Record<string, Case> = {
  async 'DEALLOCATE frees the name, and leaves the transaction and other clients alone'(client, other) {
    const spellings = [
      ['pdo_stmt_00000001', 'DEALLOCATE pdo_stmt_00000001'],
      ['x', 'deallocate X'],
      ['A "b"', '/* a /* nested */ comment */ Deallocate\nPREPARE"A ""b""" ; -- the end'],
      ['prepare', 'deallocate prepare'],
    ] as const;
    await prepare(other, select('shared'), 'x');
    await client.ask(query('begin'));
    for (const { send, before } of ways) {
      for (const [name, sql] of spellings) {
        await prepare(client, select('shared'), name);
        expect(await client.ask(...send(sql)), sql).toEqual([...before, 'DEALLOCATE', 'ready T']);
      }
    }
    expect(await client.ask(query('commit'))).toEqual(['COMMIT', 'ready I']);
    expect(await other.ask(...run('x'))).toEqual(rowOf('shared'));
  },

  async 'DEALLOCATE works when it is parsed on another server connection than it is bound'(client, other) {
    await prepare(client, select('own'), 'x');
    await prepare(client, 'deallocate x');
    await prepare(other, select('others'));
    expect(await client.ask(...run())).toEqual(['bindComplete', 'DEALLOCATE', 'ready I']);
    expect(await client.ask(...run())).toEqual(['bindComplete', ...noStatement]);
  },

  async "a pipeline that is longer than the pool's buffer can use a name again and again"(client) {
    for (const { send, before } of ways) {
      const rounds = Array.from({ length: 100 }, (_, index) => `word${index}`);
      const sql = `deallocate ${' '.repeat(200)}x`;
      const answers = await client.ask(
        ...rounds.flatMap((word) => [parse(select(word), 'x'), ...run('x'), ...send(sql)]),
      );
      expect(answers).toEqual(
        rounds.flatMap((word) => ['parseComplete', ...rowOf(word), ...before, 'DEALLOCATE', 'ready I']),
      );
    }
  },

  async "a Parse that lies across the end of the pool's buffer is answered, also with TLS"(client) {
    const answers = await client.ask(query(select('first', 3_000)), parse(select('own', 2_000), 'x'), ...run('x'));
    expect(answers.slice(answers.indexOf('ready I') + 1)).toEqual(['parseComplete', ...rowOf('own')]);
  },

  async 'a DEALLOCATE that fails or is skipped leaves the statement'(client) {
    await prepare(client, select('own'), 'x');
    await client.ask(query('begin'), query('nonsense'));
    expect(await client.ask(query('deallocate x'))).toEqual(['error 25P02', 'ready E']);
    await client.ask(query('rollback'));
    expect(await client.ask(...failure, parse('deallocate x'), ...run())).toEqual(['error 42601', 'ready I']);
    expect(await client.ask(...run('x'))).toEqual(rowOf('own'));
    expect(await client.ask(query('deallocate x'))).toEqual(['DEALLOCATE', 'ready I']);
  },

  async "any other DEALLOCATE is the server's"(client, other) {
    await prepare(other, select('others'), 'y');
    await prepare(client, select('own'), 'x');
    for (const [sql, code] of [
      ['deallocate y', '26000'],
      ['deallocate "X"', '26000'],
      ['deallocate x y', '42601'],
      ['deallocate "x', '42601'],
      ['deallocate x /*', '42601'],
    ] as const)
      expect(await client.ask(query(sql)), sql).toEqual([`error ${code}`, 'ready I']);
    const bySql = await client.ask(...['begin', 'prepare z as select', 'deallocate z', 'commit'].map(query));
    expect(bySql.filter((answer) => answer !== 'ready T')).toEqual([
      'BEGIN',
      'PREPARE',
      'DEALLOCATE',
      'COMMIT',
      'ready I',
    ]);
    expect(await client.ask(...run('x'))).toEqual(rowOf('own'));
  },

  async 'DEALLOCATE ALL and DISCARD ALL free the names of their client only'(client, other) {
    await prepare(other, select('shared'), 'all');
    for (const command of ['DEALLOCATE ALL', 'DISCARD ALL']) {
      for (const { send, before } of ways) {
        await prepare(client, select('shared'), 'all');
        expect(await client.ask(...send(command))).toEqual([...before, command, 'ready I']);
        expect(await other.ask(...run('all'))).toEqual(rowOf('shared'));
      }
    }
  },

  async "a name that the client has not prepared does not reach another client's statement"(client, other) {
    await prepare(other, select('others'), 'x');
    const listed = await client.ask(query(`select name from pg_prepared_statements where statement like '%as others'`));
    const onServer = listed.find((answer) => answer.startsWith('row '))?.slice('row '.length) ?? '';
    expect(onServer).toMatch(/^PGBOUNCER_\d+$/);
    for (const name of ['x', onServer]) {
      expect(await client.ask(close(name), sync)).toEqual(['closeComplete', 'ready I']);
      expect(await other.ask(...run('x'))).toEqual(rowOf('others'));
    }
    for (const name of ['x', onServer]) {
      for (const messages of [run(name), [describe(name), sync]])
        expect(await client.ask(...messages)).toEqual(noStatement);
    }
  },

  async 'a name that is in use gives an error, and keeps its statement'(client) {
    await prepare(client, select('own'), 'x');
    expect(await client.ask(parse(select('second'), 'x'), sync)).toEqual(['error 42P05', 'ready I']);
    expect(await client.ask(...run('x'))).toEqual(rowOf('own'));
  },

  async 'the name of a Parse that has failed or was skipped is free'(client) {
    expect(await client.ask(parse('nonsense', 'x'), sync)).toEqual(['error 42601', 'ready I']);
    expect(
      await client.ask(...failure, parse(select('own'), 'x'), sync, parse(select('own'), 'x'), ...run('x')),
    ).toEqual(['error 42601', 'ready I', 'parseComplete', ...rowOf('own')]);
  },

  async 'a Parse of a text that the server has is answered at a Flush, and fails in an aborted transaction'(
    client,
    other,
  ) {
    await prepare(other, select('shared'), 'x');
    const answers = await client.askUntil(({ length }) => length > 0, parse(select('shared'), 'x'), flush);
    expect(answers).toEqual(['parseComplete']);
    await client.ask(sync, query('begin'), query('nonsense'));
    expect(await client.ask(parse(select('shared'), 'y'), sync)).toEqual(['error 25P02', 'ready E']);
    await client.ask(query('rollback'));
    await prepare(client, select('shared'), 'y');
  },

  async "a batch of known statements gets whole answers, although they cross the pool's buffer"(client, other) {
    const names = Array.from({ length: 12 }, (_, index) => `wide${index}`);
    const batch = names.flatMap((name) => [parse(`select *, *, *, 1 as ${name} from pg_class`, name), describe(name)]);
    const first = await other.ask(...batch, sync);
    expect(first.filter((answer) => answer === 'parseComplete')).toHaveLength(names.length);
    expect(await client.ask(...batch, sync)).toEqual(first);
  },

  async 'a pipeline can prepare a name again right behind DEALLOCATE ALL'(client, other) {
    await prepare(other, select('shared'), 'x');
    for (const { send, before } of ways) {
      const answers = await client.ask(...send('deallocate all'), parse(select('shared'), 'x'), ...run('x'));
      expect(answers).toEqual([...before, 'DEALLOCATE ALL', 'ready I', 'parseComplete', ...rowOf('shared')]);
      expect(await other.ask(...run('x'))).toEqual(rowOf('shared'));
    }
  },

  async 'a statement that is prepared after a change of its table has the new columns'(client, other) {
    await prepare(other, 'select * from pool_numbers', 'x');
    await client.ask(query('alter table pool_numbers add column added text'));
    const answers = await client.ask(parse('select * from pool_numbers', 'x'), describe('x'), sync);
    await client.ask(query('alter table pool_numbers drop column added'));
    expect(answers).toContain('columns i,added');
  },
};

export const statementCases = { ...unnamed, ...named };

/** Clients that have parsed and not bound must hold no transaction that `switchover` waits for, and lose nothing by it. */
export async function expectParsesToOutlast(pool: pg.ClientConfig, switchover: () => Promise<unknown>): Promise<void> {
  await withClients(pool, async (client, other) => {
    await other.ask(query('begin'));
    await prepare(other, select('others'));
    expect(await other.ask(query('rollback'))).toEqual(['ROLLBACK', 'ready I']);
    await prepare(client, select('own'));
    await switchover();
    expect(await client.ask(...run())).toEqual(rowOf('own'));
    expect(await other.ask(...run())).toEqual(noStatement);
  });
}
