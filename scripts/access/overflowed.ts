/**
 * The primary's transactions with more than 64 writing subtransactions. The WAL does not list all of those, so a standby
 * that starts from a checkpoint within such a transaction refuses logins until it has ended.
 */
import * as z from 'zod';

export const overflowedSchema = z.array(
  z.object({
    pid: z.number(),
    role: z.string(),
    database: z.string(),
    /** It began before the last checkpoint, from which a standby would start now. */
    spansCheckpoint: z.boolean(),
  }),
);

export type Overflowed = z.infer<typeof overflowedSchema>;

/** An SQL expression: the list as JSON, the oldest first. A checkpoint's time has whole seconds. */
export const overflowedJson = `to_json(array(
  select json_build_object('pid', pid, 'role', coalesce(usename, ''), 'database', coalesce(datname, ''),
           'spansCheckpoint', date_trunc('second', coalesce(xact_start, backend_start)) <= (pg_control_checkpoint()).checkpoint_time)
    from pg_stat_get_backend_idset() backend
         cross join pg_stat_get_backend_subxact(backend)
         join pg_stat_activity on pid = pg_stat_get_backend_pid(backend)
   where subxact_overflowed
   order by xact_start))`;
