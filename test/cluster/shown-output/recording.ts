/** A terminal session as an SVG. It is animated by CSS alone, because GitHub runs no script in an image. Pure. */
import type { Typed } from './transcript.js';

const columns = 92;
/** In pixels. A character of the common monospaced fonts is at most 0.61 times as wide as the font's size. */
const [fontSize, lineHeight, margin] = [14, 19, 16];
/** In milliseconds: the pause for each line that a command has printed, and the pause before the recording repeats. */
const [readingTime, finalPause] = [400, 6_000];

/** Commands, and the waits between them, take as long as they really did. Only the pauses for reading are added. */
export function recording(typed: readonly Typed[]): string {
  const parts: { lines: string[]; at: number }[] = [];
  let shift = -(typed[0]?.began ?? 0);
  for (const { command, output, began, ended } of typed) {
    const lines = output.split('\n');
    parts.push({ lines: [`$ ${command}`], at: began + shift }, { lines, at: ended + shift });
    shift += lines.length * readingTime;
  }
  const duration = Math.round((parts.at(-1)?.at ?? 0) + finalPause);

  let rows = 0;
  const row = (text: string) => `<tspan x="${margin}" y="${margin + ++rows * lineHeight - 5}">${escaped(text)}</tspan>`;
  const groups = parts.map(({ lines }, index) => {
    const texts = lines.map((line) => `<text fill="${colourOf(line)}">${wrapped(line).map(row).join('')}</text>`);
    return `<g id="p${index}">\n${texts.join('\n')}\n</g>`;
  });
  // A viewer that plays no animation shows the last frame.
  const animations = parts.map(
    ({ at }, index) =>
      `#p${index} { animation: p${index} ${duration}ms step-end infinite } ` +
      `@keyframes p${index} { 0% { opacity: 0 } ${((100 * at) / duration).toFixed(2)}%, 100% { opacity: 1 } }`,
  );
  const [width, height] = [Math.ceil(columns * fontSize * 0.61) + 2 * margin, rows * lineHeight + 2 * margin];
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" xml:space="preserve" font-family="Menlo, Consolas, 'DejaVu Sans Mono', monospace" font-size="${fontSize}">
<style>
text { white-space: pre }
@media (prefers-reduced-motion: no-preference) {
${animations.join('\n')}
}
</style>
<rect width="${width}" height="${height}" rx="8" fill="#161b22"/>
${groups.join('\n')}
</svg>
`;
}

/** The text of a recording's last frame. */
export function textIn(svg: string): string {
  const lines = [...svg.matchAll(/<text [^>]*>(.*)<\/text>/g)].map(([, line = '']) => line.replaceAll(/<[^>]*>/g, ''));
  return lines.join('\n').replaceAll('&lt;', '<').replaceAll('&amp;', '&');
}

function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}

/** Breaks a line after a space, and loses no character. */
function wrapped(line: string): string[] {
  return line.match(new RegExp(`.{1,${columns}}$|.{1,${columns - 1}} |.{${columns}}`, 'g')) ?? [''];
}

function colourOf(line: string): string {
  return line.startsWith('$ ') ? '#79c0ff' : '#e6edf3';
}
