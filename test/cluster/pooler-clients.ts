/** Clients of a cluster's poolers. */
import pg from 'pg';
import type { ClusterProject } from '../support/cluster-project.js';
import { run } from '../support/shell.js';

/** The first value that `text` selects, in a connection of its own, after the statement `first`. */
export async function ask(connectionString: string, text: string, first?: string): Promise<unknown> {
  const client = new pg.Client({ connectionString }).on('error', () => undefined);
  await client.connect();
  try {
    if (first !== undefined) await client.query(first);
    return Object.values((await client.query<Record<string, unknown>>(text)).rows[0] ?? {})[0];
  } finally {
    await client.end();
  }
}

export function throughPoolers(project: () => ClusterProject) {
  const url = async (...options: string[]) => {
    const { status, stdout, output } = await project().npm('url', '--pooler', ...options);
    // pg would take an empty URL for localhost:5432
    if (status !== 0) throw new Error(`npm run url ended with status ${status}:\n${output}`);
    return stdout.trim();
  };
  /** Runs a shell command in a container on the cluster's network, with the pooler's URL as $1. */
  const shell = async (command: string, ...options: string[]) =>
    run(
      'docker',
      ['exec', project().container('primary'), 'bash', '-c', command, 'bash', await url('--container', ...options)],
      { deadline: 60_000 },
    );
  return { url, shell };
}
