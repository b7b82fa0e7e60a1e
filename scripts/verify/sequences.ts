/**
 * Checks that a standby would not hand out a sequence's values a second time. Equality is not required: a primary logs
 * some values ahead of their use, and its standbys count those as used.
 */
import { z } from 'zod';
import type { Database, Relation } from './catalog.js';
import type { Server } from './replay.js';

/** `used` and `logged` grow in either direction. A former primary's own page still has values that it only logged. */
const stateSql = ({ name }: Relation) => `
  select pg_relation_filenode(seqrelid) as file, seqcycle as cycles, last_value::text as last,
         (last_value * direction - case when is_called then 0 else step end)::text as used,
         (last_value * direction + log_cnt * step)::text as logged
    from ${name}, pg_sequence, sign(seqincrement::numeric) as direction, abs(seqincrement::numeric) as step
   where seqrelid = $1::oid`;

const stateSchema = z.object({
  file: z.number(),
  cycles: z.boolean(),
  last: z.string(),
  used: z.coerce.bigint(),
  logged: z.coerce.bigint(),
});

type State = z.infer<typeof stateSchema>;

/** setval() may come between two reads, but hardly between each of so many pairs. */
const rounds = 3;

export async function compareSequence(database: Database, sequence: Relation, standbys: readonly Server[]) {
  const { inspection } = database;
  const { primary } = inspection;
  const subject = database.subject('contents', sequence);
  const read = async (servers: readonly Server[]) =>
    inspection.ask(servers, subject, async (server) => {
      const [row] = await database.query(server, stateSql(sequence), [sequence.oid]);
      return stateSchema.parse(row);
    });
  let wanted: State | undefined;
  let behind = new Map<Server, State>();
  for (let round = 0; round <= rounds; round += 1) {
    const now = (await read([primary])).get(primary);
    if (now === undefined) return inspection.skip(standbys, subject, 'the primary cannot read it');
    // a sequence that is set back is logged in full, which also corrects every standby
    if (now.cycles || (wanted !== undefined && (now.file !== wanted.file || now.used < wanted.used))) return;
    wanted = now;
    if (round > 0) await inspection.catchUp();
    const states = await read(round === 0 ? standbys : [...behind.keys()]);
    behind = new Map([...states].filter(([, { logged }]) => logged < now.used));
    if (behind.size === 0) return;
  }
  for (const [standby, { last }] of behind) {
    const problem = `the sequence is at ${last}, and at ${wanted?.last ?? ''} on ${primary.container}: it would repeat values`;
    inspection.findings.push(inspection.about(standby, subject, problem));
  }
}
