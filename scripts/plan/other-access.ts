/** What roles can do in a database beyond their declaration, because of grants that no deploy takes away. Pure. */
import { readGroup, shownName, type Catalog } from '../../cluster/catalog.js';
import type { Existing } from '../catalog/existing.js';
import { listSome } from './format.js';
import { rightsOf, type World } from './rights.js';

/** A reader may use every schema, and PostgreSQL lets PUBLIC call every new function. */
export function definerWarnings(before: World, after: World, { contents }: Existing): string[] {
  return [...contents].flatMap(([database, { privateDefiners }]) => {
    if (privateDefiners.length === 0) return [];
    const group = readGroup(database);
    const reads = (role: string, world: World) => rightsOf(role, world).uses.has(group);
    const readers = [...after.roles.keys()]
      .filter((role) => !role.startsWith('pgraft_') && reads(role, after) && !reads(role, before))
      .map((role) => shownName(role));
    if (readers.length === 0) return [];
    return `${listSome(readers)} can then call ${listSome(privateDefiners)} in database ${shownName(database)}, with the rights of the function's owner. To prevent that, revoke EXECUTE from PUBLIC first.`;
  });
}

/** Earlier versions made such grants when they adopted a database. Nothing tells those from a grant by hand. */
export function accessRemarks(before: Catalog, after: Catalog, { databases }: Existing): string[] {
  const adopted = after.roles.filter(({ name }) => !before.roles.some((role) => role.name === name));
  const grants = after.databases.flatMap((database) => {
    const { connecting = [], owner } = databases.get(database.name) ?? {};
    return adopted
      .filter(({ name }) => connecting.includes(name) && name !== owner && name !== database.owner)
      .map(({ name }) => `${shownName(name)} to ${shownName(database.name)}`);
  });
  if (grants.length === 0) return [];
  return [
    `An adopted role keeps a right to connect that it has in its own name: ${listSome(grants)}. To end that, REVOKE ALL ON DATABASE from it.`,
  ];
}
