/** How much a test does: the same checks at either depth, with more rounds, steps or data at the full one. */
const depths = ['small', 'full'] as const;

export type Depth = (typeof depths)[number];

/** @throws Error when `text` names no depth */
export function parseDepth(text: string | undefined): Depth {
  const depth = depths.find((name) => name === (text || 'small'));
  if (depth === undefined) {
    throw new Error(`PGRAFT_TEST_DEPTH is ${JSON.stringify(text)}, which is no depth; make it ${depths.join(' or ')}`);
  }
  return depth;
}

export const depth = parseDepth(process.env['PGRAFT_TEST_DEPTH']);

export function byDepth<T>(values: Readonly<Record<Depth, T>>): T {
  return values[depth];
}
