/** A surface is a list of lines. Each is something that users can use, or something that they must give. */

const requires = ' requires ';

/** @param owner another line of the surface */
export function requirement(owner: string, what: string): string {
  return owner + requires + what;
}

/** What worked with `released`, and does not with `current`. */
export function breaks(released: readonly string[], current: readonly string[]): string[] {
  const [before, now] = [new Set(released), new Set(current)];
  const gone = released.filter((line) => !line.includes(requires) && !now.has(line));
  // what is new as a whole may require anything
  const demanded = current.filter((line) => !before.has(line) && before.has(line.split(requires)[0] ?? ''));
  return [...gone.map((line) => `gone: ${line}`), ...demanded.map((line) => `newly required: ${line}`)];
}
