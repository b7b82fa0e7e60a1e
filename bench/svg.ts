/** What the pictures share. Pure. */

export const ink = { text: '#1f2328', remark: '#57606a', grid: '#d0d7de' } as const;

interface Sheet {
  readonly width: number;
  readonly height: number;
  readonly title: string;
  /** Below the title. */
  readonly remark: string;
}

/** An SVG document. Its ground is white, so that it can be read on a dark page too. */
export function svg({ width, height, title, remark }: Sheet, elements: readonly string[]): string {
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}"`,
    '  font-family="system-ui, sans-serif" font-size="13">',
    `<title>${escape(title)}</title>`,
    `<rect width="${width}" height="${height}" fill="#ffffff"/>`,
    text(16, 28, title, `font-size="17" font-weight="600" fill="${ink.text}"`),
    text(16, 50, remark, `fill="${ink.remark}"`),
    ...elements,
    '</svg>',
    '',
  ].join('\n');
}

/** An upright line from `top` to `bottom`, with its label above it. */
export function gridLine(x: number, top: number, bottom: number, label: string): string[] {
  const place = x.toFixed(1);
  return [
    `<line x1="${place}" y1="${top}" x2="${place}" y2="${bottom}" stroke="${ink.grid}"/>`,
    text(x, top - 4, label, `text-anchor="middle" font-size="11" fill="${ink.remark}"`),
  ];
}

export function text(x: number, y: number, content: string, attributes: string): string {
  return `<text x="${x.toFixed(1)}" y="${y}" ${attributes}>${escape(content)}</text>`;
}

function escape(content: string): string {
  return content.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;').replaceAll('"', '&quot;');
}
