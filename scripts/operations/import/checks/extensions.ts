/** Whether the cluster can create and run the extensions of the old database. Pure. */
import { extensionsOf, shownName } from '../../../../cluster/catalog.js';
import { givesOwnerRights } from '../../../catalog/extension-sql.js';
import { findDeclared, proposedOwner } from './database.js';
import type { Finding } from './findings.js';
import type { OldDatabase, OldExtension } from './read-old.js';
import type { Target } from './read-target.js';

/** By the end of the name of its Debian package, the extensions that it has. */
const packaged: Readonly<Record<string, RegExp>> = {
  cron: /^pg_cron$/,
  hypopg: /^hypopg$/,
  partman: /^pg_partman$/,
  pgaudit: /^pgaudit$/,
  pgrouting: /^pgrouting$/,
  pgvector: /^vector$/,
  'postgis-3': /^(postgis|address_standardizer)(_|$)/,
  repack: /^pg_repack$/,
  rum: /^rum$/,
  squeeze: /^pg_squeeze$/,
  timescaledb: /^timescaledb$/,
};

/** CREATE EXTENSION fails unless the library of the same name is preloaded. */
const preloaded = ['citus', 'pg_cron', 'pg_squeeze', 'pg_stat_kcache', 'pgaudit', 'pglogical', 'timescaledb'];

/** PostgreSQL 17 has dropped them. */
const dropped = ['adminpack', 'old_snapshot'];

const isOlder = (one: string, other: string) => one.localeCompare(other, 'en', { numeric: true }) < 0;

/** @param version of PostgreSQL, as the edit leaves it */
export function extensionFindings(old: OldDatabase, target: Target, version: number): Finding[] {
  const needed = old.extensions.filter(({ name }) => name !== 'pgraft');
  // the jobs of a database may be kept by pg_cron in another one
  if (old.usesCron && !needed.some(({ name }) => name === 'pg_cron'))
    needed.push({ name: 'pg_cron', version: '', schema: 'pg_catalog' });
  const findings = needed.flatMap((extension) => [
    ...availabilityFindings(extension, target, version),
    ...libraryFindings(extension, old, target),
    ...declarationFindings(extension, target),
  ]);
  if (old.licensed.length > 0 && target.librarySettings['timescaledb.license'] !== 'timescale')
    findings.push({
      text: `the database uses TimescaleDB's ${old.licensed.join(' and ')}, which Debian's Apache edition lacks; remove these on the old server, or put the .deb files of the Community edition into packages`,
    });
  for (const provider of old.labelProviders.filter((one) => !target.libraries.includes(one)))
    findings.push({
      text: `the database has security labels of ${shownName(provider)}, which the servers do not load; add that library to preloadLibraries, or remove the labels`,
    });
  return findings;
}

function availabilityFindings({ name, version }: OldExtension, target: Target, postgres: number): Finding[] {
  const subject = `the extension ${shownName(name)}`;
  const offers = target.offers.filter((offer) => offer.name === name);
  if (offers.length === 0) {
    if (dropped.includes(name))
      return [{ text: `PostgreSQL ${postgres} no longer has ${subject}; drop it in the old database` }];
    const [ending] = Object.entries(packaged).find(([, names]) => names.test(name)) ?? [];
    if (ending === undefined)
      return [
        {
          text: `the servers lack ${subject}; add its Debian package or its .deb file to packages, or drop it in the old database`,
        },
      ];
    const edit = { packages: [...target.packages, `postgresql-${postgres}-${ending}`] };
    return [{ text: `the servers lack ${subject}; add its package to packages`, edit }];
  }
  const offered = offers.find(({ isDefault }) => isDefault)?.version;
  // pg_cron's jobs are scheduled again, which works with every version
  if (offered === undefined || name === 'pg_cron' || offers.some((offer) => offer.version === version)) return [];
  const versions = `the old database has version ${version} of ${subject}, and the servers have ${offered}`;
  if (isOlder(offered, version))
    return [{ text: `${versions}, which is older; put a .deb file of version ${version} into packages` }];
  // the dump has the rows of its catalog, which changes with each version
  return name === 'timescaledb' ? [{ text: `${versions}; update it to ${offered} on the old server` }] : [];
}

function libraryFindings({ name }: OldExtension, old: OldDatabase, target: Target): Finding[] {
  const library = preloaded.includes(name) ? name : old.libraries.find((one) => [name, `${name}_bgw`].includes(one));
  if (library === undefined || library === 'pgraft' || target.libraries.includes(library)) return [];
  const isNote = !preloaded.includes(name);
  const cause = isNote ? `the old server preloads ${library}` : `the extension ${name} has to be preloaded`;
  const edit = { preloadLibraries: [...target.libraries, library] };
  return [{ text: `${cause}, and the servers do not load it; add it to preloadLibraries`, isNote, edit }];
}

/** The declaration is applied to the copy only after the old database is closed, so it must not fail then. */
function declarationFindings({ name, version, schema }: OldExtension, target: Target): Finding[] {
  const database = findDeclared(target);
  const declared = database && extensionsOf(database).find((one) => one.name === name);
  const subject = `the extension ${shownName(name)} is declared`;
  const findings: Finding[] = [];
  if (declared?.schema !== undefined && declared.schema !== schema && name !== 'pg_cron')
    findings.push({
      text: `${subject} in schema ${shownName(declared.schema)}, and the old database has it in ${shownName(schema)}; take it out of the declaration until the import is done`,
    });
  if (declared?.version !== undefined && isOlder(declared.version, version))
    findings.push({
      text: `${subject} at version ${declared.version}, and the old database has ${version} already; declare that version, or none`,
    });
  return findings;
}

/** An owner that was a superuser on the old server had no grants that the copy could keep. */
export function sharingNotes(old: OldDatabase, target: Target): Finding[] {
  const database = findDeclared(target);
  const owner = database?.owner ?? proposedOwner(old, target);
  const declared = database === undefined ? [] : extensionsOf(database).map(({ name }) => name);
  const lacking = old.extensions.filter(({ name }) => givesOwnerRights(name) && !declared.includes(name));
  if (owner === undefined || lacking.length === 0) return [];
  const entries = lacking.map(({ name, schema }) =>
    ['public', 'pg_catalog'].includes(schema) ? name : { name, schema },
  );
  return [
    {
      text: `the database's owner gets rights on ${lacking.map(({ name }) => name).join(', ')} only if they are declared; add them to its extensions`,
      isNote: true,
      edit: { databases: { [target.database]: { owner, extensions: [...(database?.extensions ?? []), ...entries] } } },
    },
  ];
}
