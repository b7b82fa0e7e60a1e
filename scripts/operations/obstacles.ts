/** Finds what on running servers would not survive the change of their containers. */
import type { HookCluster } from '../../cluster/hook-input.js';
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

/** Docker lowers the limit of a running server, whose buffers follow only at its next start. @param memory MiB */
const buffers = (memory: number): Obstacle => ({
  query: `select current_setting(name) from pg_settings where name = 'shared_buffers' and sourcefile like '%/sized-%.conf'
    and pg_size_bytes(current_setting(name)) > ${Math.floor((memory * 1024 ** 2 * 2) / 3)}`,
  explain: (size) =>
    `runs with shared_buffers = ${size}, with which memory = ${memory} MiB would get it killed; set shared_buffers ` +
    `to '${Math.floor(memory / 4)}MB' in postgresSettings in the same deploy, which replaces the servers one by one`,
});

/** @throws UserError naming the server and the fix; no server was touched */
export async function refuseObstacles(
  containers: ClusterObjects['containers'],
  { server: { environment, memory }, definitions }: Pick<HookCluster, 'server' | 'definitions'>,
  docker: Docker,
): Promise<void> {
  const isLogical = environment.some((variable) => /wal_level = 'logical'/i.test(variable));
  const obstacles = isLogical ? [tablespaces] : [logicalSlots, tablespaces];
  const running = containers.filter(({ status }) => status === 'running');
  await Promise.all(
    running.map(async ({ container, node, definition }) => {
      const isLimitedInPlace = memory > 0 && definition !== undefined && definition === definitions[node];
      for (const { query, explain } of isLimitedInPlace ? [...obstacles, buffers(memory)] : obstacles) {
        const asked = [...asSuperuser, '--tuples-only', '--no-align', '--command', query];
        const { ok, stdout } = await docker.exec(container, asked, { deadline });
        const found = ok ? stdout.trim() : '';
        if (found !== '') throw new UserError(`no server was changed: ${container} ${explain(found)}`);
      }
    }),
  );
}
