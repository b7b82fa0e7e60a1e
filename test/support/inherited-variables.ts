/**
 * The environment of this process without the product's settings, which a test chooses itself. PGRAFT_TEST_PACKAGES
 * stays: without it a deploy would not use the image of PostgreSQL 18 that the test has built.
 */
export function inheritedVariables(): [string, string | undefined][] {
  return Object.entries(process.env).filter(([name]) => !/^PGRAFT_(?!TEST_PACKAGES$)/.test(name));
}
