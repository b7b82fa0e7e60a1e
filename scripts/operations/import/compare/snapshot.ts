/** Lets several sessions read a database as it was at one moment. */
import { createInterface } from 'node:readline';
import { psql, startProgram, type Session } from '../../../access/programs.js';
import { escapeLiteral as literal } from '../../../access/sql.js';
import { UserError } from '../../../lib/errors.js';

/** Begins a transaction that sees what `snapshot` sees. Without one, each statement sees the latest commits. */
export function beginSql(snapshot: string | undefined): string {
  if (snapshot === undefined) return 'begin;';
  return `begin isolation level repeatable read; set transaction snapshot ${literal(snapshot)};`;
}

/** Keeps a transaction open while `work` runs, and gives it the name of that transaction's snapshot. */
export async function withSnapshot<T>(session: Session, work: (snapshot: string) => Promise<T>): Promise<T> {
  const { engine, end } = session;
  await engine.open();
  end.throwIfAborted();
  const { child, ended } = startProgram({ session, command: psql });
  // docker exec would exit with 0 at a gentler signal
  const stop = () => child.kill('SIGKILL');
  end.addEventListener('abort', stop);
  try {
    child.stdin.write('begin isolation level repeatable read, read only; select pg_export_snapshot();\n');
    for await (const snapshot of createInterface({ input: child.stdout })) return await work(snapshot);
    const { errors } = await ended;
    end.throwIfAborted();
    throw new UserError(`no snapshot of the database was taken: ${errors || 'the connection was lost'}`);
  } finally {
    // psql ends with its input, and the transaction with psql
    child.stdin.end();
    child.stdout.resume();
    await ended;
    end.removeEventListener('abort', stop);
  }
}
