/** Finds objects on running servers that would not survive the replacement of their containers. */
import { UserError } from '../lib/errors.js';
import type { ClusterObjects, Docker } from '../status/docker.js';
import { asSuperuser } from '../status/sql.js';

/** Where a server's volume is mounted; everything else is gone with the container. */
export const volumeDirectory = '/var/lib/postgresql';

const deadline = 10_000;

interface Obstacle {
  /** Returns one line that lists the objects; empty when there are none. */
  readonly query: string;
  /** The error message, to follow the container's name. */
  readonly explain: (found: string) => string;
}

const logicalSlots: Obstacle = {
  query: "select string_agg(slot_name, ', ') from pg_replication_slots where slot_type = 'logical' and not temporary",
  explain: (slots) =>
    `has logical replication slots (${slots}), with which it starts only with wal_level = 'logical'; ` +
    'keep that in postgresSettings, or drop them with pg_drop_replication_slot()',
};

/** The extension refuses tablespaces outside the volume, but an older version allowed them. */
const tablespaces: Obstacle = {
  query: `select string_agg(format('%I in %s', spcname, pg_tablespace_location(oid)), ', ') from pg_tablespace
    where pg_tablespace_location(oid) like '/%' and pg_tablespace_location(oid) not like '${volumeDirectory}/%'`,
  explain: (found) =>
    `has tablespaces outside of its volume (${found}), whose data would be gone with the container; move it ` +
    '(ALTER TABLE ALL IN TABLESPACE ... SET TABLESPACE pg_default, in each database), then DROP TABLESPACE',
};

/** @throws UserError naming the server and the fix; no server was touched */
export async function refuseObstacles(
  containers: ClusterObjects['containers'],
  { environment, docker }: { readonly environment: readonly string[]; readonly docker: Docker },
): Promise<void> {
  const isLogical = environment.some((variable) => /wal_level = 'logical'/i.test(variable));
  const obstacles = isLogical ? [tablespaces] : [logicalSlots, tablespaces];
  const running = containers.filter(({ status }) => status === 'running');
  await Promise.all(
    running.map(async ({ container }) => {
      for (const { query, explain } of obstacles) {
        const asked = [...asSuperuser, '--tuples-only', '--no-align', '--command', query];
        const { ok, stdout } = await docker.exec(container, asked, { deadline });
        const found = ok ? stdout.trim() : '';
        if (found !== '') throw new UserError(`no server was changed: ${container} ${explain(found)}`);
      }
    }),
  );
}
