/** Segments of WAL as PostgreSQL keeps them. */
import { major } from '../../support/postgres-version.js';
import type { FaultServer } from '../fault-cluster.js';

/** Give the server forty segments that are ready to be written, as PostgreSQL makes them of those that it needs no more. */
export async function makeSegmentsReady(server: FaultServer): Promise<void> {
  await server.exec(
    'bash',
    '-c',
    `cd ${major}/main/pg_wal && files=(????????????????????????) && newest=\${files[-1]} &&
     for i in {1..40}; do cp "\${files[0]}" "$(printf '%s%08X' "\${newest:0:16}" $((16#\${newest:16} + i)))"; done`,
  );
}
