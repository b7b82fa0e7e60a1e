/** The values of a role's settings, as postgresql.conf writes them and as PostgreSQL stores them. Pure. */

/** PostgreSQL quotes each element of these lists (GUC_LIST_QUOTE), so ALTER ROLE takes the elements one by one. */
const namesLists = ['search_path', 'temp_tablespaces'];
const pathLists = ['session_preload_libraries', 'local_preload_libraries'];

/** The arguments of SET for `value`. */
export function elementsOf(name: string, value: string): string[] {
  if (![...namesLists, ...pathLists].includes(name)) return [value];
  const elements = [...value.matchAll(/\s*(?:"((?:[^"]|"")*)"|([^,]+))/g)].map(([, quoted, bare = '']) => {
    if (quoted !== undefined) return quoted.replaceAll('""', '"');
    return namesLists.includes(name) ? bare.trim().replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase()) : bare.trim();
  });
  return elements.length === 0 ? [''] : elements;
}

export function isSameValue(name: string, one: string, other: string): boolean {
  return JSON.stringify(elementsOf(name, one)) === JSON.stringify(elementsOf(name, other));
}
