/** The rules of `dropDatabases`. Pure. */
import { shownName, type Catalog } from '../../cluster/catalog.js';
import { isAdopted, type Existing, type ExistingDatabase } from './existing.js';

/** A name that stays in the list must not cost a database that somebody has made by hand since. */
export function databasesToDrop(declared: Catalog, existing: Existing): string[] {
  return namedIn(declared, existing)
    .filter(isAdopted)
    .map(({ name }) => name);
}

/** @param isProtected protectData is declared, or still holds the volumes */
export function dropObstacles(declared: Catalog, existing: Existing, isProtected: boolean): string[] {
  return namedIn(declared, existing).flatMap((database) => {
    const cause = obstacleOf(database, isProtected);
    return cause === undefined ? [] : `database ${shownName(database.name)} is not dropped: ${cause}`;
  });
}

function obstacleOf(database: ExistingDatabase, isProtected: boolean): string | undefined {
  if (!isAdopted(database))
    return 'no deploy has managed it; remove it from dropDatabases, and use DROP DATABASE if it is to go';
  if (isProtected)
    return 'protectData refuses that; remove it from dropDatabases. To delete its data, deploy protectData: false alone first';
  if (database.isBusy) return 'it has a subscription, a slot in use or a prepared transaction; end that first';
  return undefined;
}

function namedIn({ drop }: Catalog, { databases }: Existing): ExistingDatabase[] {
  return drop.flatMap((name) => databases.get(name) ?? []);
}
