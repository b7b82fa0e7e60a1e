/** The extensions that the new version's packages cannot carry on as they are, or as they are declared. Read-only. */
import { extensionsOf, type Catalog } from '../../../cluster/catalog.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { newestVersion } from '../../../cluster/postgres-version.js';
import type { Docker } from '../../access/docker.js';
import { installed } from '../../access/image/paths.js';
import { inEachDatabase, type Query } from '../../catalog/session.js';
import { required } from '../../lib/shell.js';
import { someOf } from '../../preflight/findings.js';
import { listDatabases } from './indexes.js';

type Cluster = Pick<HookCluster, 'server' | 'nodes'>;

interface Pin {
  readonly database: string;
  readonly name: string;
  readonly version: string;
}

/** Milliseconds. */
const deadline = 120_000;

const versionedLibraries = String.raw`
  select distinct extname as name, substring(probin from '[^/]+$') as library
    from pg_proc p join pg_depend on (classid, objid, deptype) = (p.tableoid, p.oid, 'e') join pg_extension e on e.oid = refobjid
   where probin ~ '^(\$libdir/)?[^/]+-\d+(\.\d+)+$'`;

/** pg_upgrade needs each library under its old name. Needs the image. */
export async function findLibrariesLeftBehind(cluster: Cluster, query: Query, docker: Docker): Promise<string[]> {
  const used: { user: string; library: string }[] = [];
  await inEachDatabase(await listDatabases(query), async (database) => {
    for (const { name, library } of await query<{ name: string; library: string }>(versionedLibraries, { database }))
      used.push({ user: `extension ${name} in database ${database}`, library });
  });
  if (used.length === 0) return [];
  const files = await listNew(`${installed.programs}/${newestVersion}/lib`, cluster, docker);
  const lacking = used.filter(({ library }) => !files.includes(`${library}.so`));
  if (lacking.length === 0) return [];
  return [
    `${someOf(lacking.map(({ user, library }) => `${user} needs ${library}`).sort())}, and the packages have no such release ` +
      `for ${newestVersion}; drop an extension that holds no data and create it afterwards, or else move to a new cluster of ` +
      `${newestVersion} by a dump or a subscription, and hypertables by COPY (docs/guide/postgres-versions.md)`,
  ];
}

/** The extensions that are declared with a version. Pure. */
export function pinsOf(catalog: Catalog | undefined): Pin[] {
  return (catalog?.databases ?? []).flatMap((database) =>
    extensionsOf(database).flatMap(({ name, version }) =>
      version === undefined ? [] : [{ database: database.name, name, version }],
    ),
  );
}

/** pg_upgrade keeps an installed version. Any other is applied after the point of no return, by the scripts of the new version. */
export async function findPinRefusals(
  pins: readonly Pin[],
  cluster: Cluster,
  query: Query,
  docker: Docker,
): Promise<string[]> {
  const databases = await listDatabases(query);
  const text = 'select extversion as present from pg_extension where extname = $1';
  const refusals: string[] = [];
  let scripts: string[] | undefined;
  for (const { database, name, version } of pins) {
    const [{ present } = {}] = databases.includes(database)
      ? await query<{ present?: string }>(text, { database, values: [name] })
      : [];
    if (present === version) continue;
    scripts ??= await listNew(`${installed.shared}/${newestVersion}/extension`, cluster, docker);
    const versions = reachableVersions(name, present, scripts);
    if (versions.includes(version)) continue;
    refusals.push(
      `database ${database} declares the extension ${name} at version ${version}, which PostgreSQL ${newestVersion} cannot ` +
        (present === undefined ? 'create' : `reach from ${present}`) +
        (versions.length === 0 ? '; correct its name, or remove it' : `; choose one of ${versions.join(', ')}`),
    );
  }
  return refusals;
}

/** A script is `<name>--<version>.sql` or `<name>--<from>--<to>.sql`. @param present undefined if it is to be created */
function reachableVersions(name: string, present: string | undefined, scripts: readonly string[]): string[] {
  const steps = scripts.flatMap((file) => {
    const [extension, ...versions] = file.replace(/\.sql$/, '').split('--');
    return extension === name && file.endsWith('.sql') ? [{ from: versions.at(-2), to: versions.at(-1) }] : [];
  });
  const reached = new Set([present]);
  for (const version of reached) for (const { from, to } of steps) if (from === version) reached.add(to);
  return [...reached].filter((version) => version !== undefined);
}

async function listNew(directory: string, { server, nodes }: Cluster, docker: Docker): Promise<string[]> {
  const listing = { image: server.image, entrypoint: 'ls', command: [directory] };
  const outcome = await docker.engineOf(nodes[0]?.container ?? '').runContainer(listing, { deadline });
  return required(outcome, `listing ${directory} in the new image`, 'deploy again').split('\n');
}
