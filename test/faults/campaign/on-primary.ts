import type pg from 'pg';
import { eventually } from '../../support/eventually.js';
import { connectPrimary, type Login } from '../../support/primary-connection.js';
import { application, type FaultCluster } from '../fault-cluster.js';

const patience = { connect: 5_000, statement: 60_000 };
const deadline = 120_000;

/**
 * Statements in one session. All are repeated until the last is acknowledged, since a busy machine makes failovers of its own: it must
 * do no harm to run them twice.
 *
 * @returns the rows of the last
 * @throws UserError with the last error at the deadline
 */
export async function onPrimary<Row extends pg.QueryResultRow>(
  cluster: FaultCluster,
  statements: readonly string[],
  login: Login = application,
): Promise<Row[]> {
  const attempt = async () => {
    const session = await connectPrimary(cluster.endpoints, login, { patience });
    try {
      let rows: Row[] = [];
      for (const statement of statements) ({ rows } = await session.client.query<Row>(statement));
      return rows;
    } finally {
      session.destroy();
    }
  };
  const what = `the primary to answer "${statements.join('; ').trim().slice(0, 60)}…"`;
  return eventually(what, attempt, () => true, deadline);
}
