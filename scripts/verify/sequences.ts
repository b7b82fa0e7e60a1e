/**
 * Checks that no server would hand out a value of a sequence that another has used. Equality is not required: a primary
 * logs some values ahead of their use, and its standbys count those as used.
 */
import * as z from 'zod';
import type { Database, Relation } from './catalog.js';
import type { Reader } from './reader.js';
import type { Server } from './replay.js';

/** `used` and `logged` grow in either direction. A former primary's own page still has values that it only logged. */
const stateSql = (sequence: string) => `
  select array[pg_relation_filenode(seqrelid)::text, seqcycle::text, last_value::text,
               (last_value * direction - case when is_called then 0 else step end)::text,
               (last_value * direction + log_cnt * step)::text]
    from ${sequence}, pg_sequence, sign(seqincrement::numeric) as direction, abs(seqincrement::numeric) as step
   where seqrelid = $1`;

const stateSchema = z
  .tuple([z.string(), z.stringbool(), z.string(), z.coerce.bigint(), z.coerce.bigint()])
  .transform(([file, cycles, last, used, logged]) => ({ file, cycles, last, used, logged }));

/** setval() may come between two reads, but hardly between each of so many pairs. */
const rounds = 3;

export async function compareSequence(
  database: Database,
  sequence: Relation,
  { reader, standbys }: { readonly reader: Reader; readonly standbys: readonly Server[] },
) {
  const { inspection } = database;
  const { primary } = inspection;
  const subject = database.subject('contents', sequence);
  const read = async (servers: readonly Server[]) =>
    inspection.ask(servers, subject, async (server) =>
      stateSchema.parse(await reader.sequence(server, sequence, stateSql)),
    );
  let before = (await read([primary])).get(primary);
  let suspects = standbys;
  for (let round = 0; before !== undefined; round += 1) {
    if (round > 0) await inspection.catchUp();
    const states = await read(suspects);
    const [early, late] = [before, (await read([primary])).get(primary)];
    if (late === undefined) break;
    // a sequence that is set back is logged in full, which also corrects every standby
    if (late.cycles || late.file !== early.file || late.used < early.used) return;
    const wrong = [...states].filter(([, { used, logged }]) => logged < early.used || used > late.logged);
    if (wrong.length === 0 || round === rounds) {
      for (const [standby, { last }] of wrong) {
        await database.updateName(sequence);
        const problem = `the sequence is at ${last}, and at ${late.last} on ${primary.container}: the one behind repeats values`;
        inspection.findings.push(inspection.about(standby, database.subject('contents', sequence), problem));
      }
      return;
    }
    [before, suspects] = [late, wrong.map(([standby]) => standby)];
  }
  await inspection.skip(suspects, subject, 'the primary cannot read it');
}
