/**
 * What a pool must do when a COPY fails. A pool hands out the server connection that was free last, so a client that gets
 * the importer's process shows that the importer has given its connection back.
 */
import { expect } from 'vitest';
import { processOf, type Case } from './pool-cases.js';
import { bind, copyData, copyDone, execute, parse, query, sync, type Wire } from './wire.js';

const badRow = copyData('no number\n');
/** As libpq sends it. The server ignores this Sync if it reads it during the COPY. */
const byExecute = (table: string) => [parse(`copy ${table} from stdin`), bind(), execute, sync];
const count = (wanted: string, times = 1) => {
  return (answers: string[]) => answers.filter((answer) => answer === wanted).length === times;
};
const began = ['parseComplete', 'bindComplete', 'copyInResponse'];

/** The client's next answers are right, also where the pool has to send messages of its own. */
async function expectUsable(client: Wire, other: Wire): Promise<void> {
  expect(await client.ask(parse("select 'own'"), sync)).toEqual(['parseComplete', 'ready I']);
  expect(await other.ask(parse("select 'others'"), sync)).toEqual(['parseComplete', 'ready I']);
  expect(await client.ask(bind(), execute, sync)).toEqual(['bindComplete', 'row own', 'SELECT 1', 'ready I']);
}

export const copyCases: Record<string, Case> = {
  async 'the rest of a row reaches no other client after its COPY has failed'(client, other) {
    const row = copyData('x'.repeat(100_000));
    const failed = await client.ask(query('copy pool_numbers from stdin'), badRow, row.subarray(0, 1_000));
    expect(failed).toEqual(['copyInResponse', 'error 22P02', 'ready I']);
    expect(await other.ask(query("select 'others' as word"))).toContain('row others');
    await client.ask(row.subarray(1_000), copyDone);
    await expectUsable(client, other);
  },

  async 'the late rows of a failed COPY take no server connection'(client, other) {
    const process = await processOf(client);
    expect(await client.ask(query('copy pool_numbers from stdin'), badRow)).toContain('error 22P02');
    await client.ask(copyData('1\n'), copyDone);
    for (let round = 0; round < 5; round += 1) expect(await processOf(other)).toBe(process);
    await expectUsable(client, other);
  },

  async 'a COPY that is refused at once may be followed by its data'(client, other) {
    const answers = await client.ask(query('copy missing from stdin'), copyData('1\n'), copyDone, query('select'));
    expect(answers.slice(0, 2)).toEqual(['error 42P01', 'ready I']);
    await expectUsable(client, other);
  },

  async 'a COPY by Execute frees its connection, whether or not the server answers the Sync inside it'(client, other) {
    const process = await processOf(client);
    const endings = [
      { table: 'pool_numbers', row: copyData('1\n'), answers: ['COPY 1', 'ready I'] },
      { table: 'pool_numbers', row: badRow, answers: ['error 22P02', 'ready I'] },
      { table: 'pool_refusing', row: badRow, answers: ['error P0001', 'ready I', 'ready I'] },
    ];
    for (const { table, row, answers } of endings) {
      const isComplete = count('ready I', answers.length - 1);
      expect(await client.askUntil(isComplete, ...byExecute(table), row, copyDone, sync)).toEqual([
        ...began,
        ...answers,
      ]);
      await expectUsable(client, other);
      expect(await processOf(other)).toBe(process);
    }
  },
};
