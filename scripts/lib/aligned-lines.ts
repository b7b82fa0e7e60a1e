/**
 * A line for each row of a table, with two spaces between the columns. Pure.
 *
 * @param rows cells without colours, which would count towards the width
 */
export function alignedLines(
  rows: readonly (readonly string[])[],
  isRightAligned: (column: number) => boolean = () => false,
): string[] {
  const padded = (cell: string, column: number) => {
    const width = Math.max(...rows.map((row) => row[column]?.length ?? 0));
    return isRightAligned(column) ? cell.padStart(width) : cell.padEnd(width);
  };
  return rows.map((row) => row.map(padded).join('  ').trimEnd());
}
