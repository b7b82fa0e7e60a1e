import { describe, expect, it } from 'vitest';
import { refuseObstacles } from '../../../../scripts/operations/obstacles.js';
import { container, fakeDocker, ok } from '../fakes.js';

/** Two servers, of which the second returns a row for a query on `catalogue`. */
const tryWith = async (settings: string, catalogue: string, answer: string) =>
  refuseObstacles(
    [container(1), container(2)],
    {
      server: { image: 'i:1', buildArguments: {}, memory: 0, environment: [`PGRAFT_POSTGRES_SETTINGS=${settings}`] },
      definitions: {},
    },
    fakeDocker([], (name, command) =>
      ok(name === 'pgraft-replica1' && command.at(-1)?.includes(catalogue) ? `${answer}\n` : '\n'),
    ),
  );

describe('no server is replaced', () => {
  it('when one has a logical slot, with which it would not start', async () => {
    await expect(tryWith("work_mem = '8MB'", 'pg_replication_slots', 'debezium')).rejects.toThrow(
      "no server was changed: pgraft-replica1 has logical replication slots (debezium), with which it starts only with wal_level = 'logical'",
    );
    await tryWith("wal_level = 'logical'", 'pg_replication_slots', 'debezium');
  });

  it('when one has data that is not on its volume', async () => {
    await expect(tryWith("wal_level = 'logical'", 'pg_tablespace', 'fast in /fast')).rejects.toThrow(
      'no server was changed: pgraft-replica1 has tablespaces outside of its volume (fast in /fast)',
    );
  });
});
