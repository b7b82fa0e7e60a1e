/** The id of an import, and the names that have it. Pure. */
import { createHash } from 'node:crypto';
import type { Import, ImportRequest } from './types.js';

const digest = (...parts: readonly unknown[]) =>
  createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 8);

/** The first half of an id. All imports into one database share it, so they find each other without their old servers. */
export function targetId(prefix: string, { database, way }: Pick<ImportRequest, 'database' | 'way'>): string {
  return digest(prefix, database, way === 'trial');
}

/**
 * The same import has the same id in every checkout, so nothing has to remember it.
 *
 * @param systems the system identifiers of both sides, and the OID of the old database
 */
export function importId(prefix: string, request: ImportRequest, systems: readonly string[]): string {
  return targetId(prefix, request) + digest(...systems);
}

export const stagingName = (id: string) => `pgraft_importing_${id}`;

/** The application_name of the import's own sessions on the old server. */
export const applicationName = ({ id }: Pick<Import, 'id'>) => `pgraft-cluster import ${id}`;

/** A role of the cluster that exists from the commit point until the old server is cleaned. */
export const commitMark = ({ id }: Pick<Import, 'id'>) => `pgraft_imported_${id}`;

/** The declared database, from the commit point until it is dropped. */
export const replacedName = ({ id }: Pick<Import, 'id'>) => `pgraft_replaced_${id}`;

export const trialName = (database: string) => `${database}_trial`;
