import { readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { fileURLToPath } from 'node:url';

/**
 * A stack trace with the places in the sources instead of those in dist/. Node's --enable-source-maps would read and
 * decode the maps in every run, because zx takes a stack trace for each program that it starts.
 *
 * @param {string} stack
 */
export function withSourceFrames(stack) {
  return stack.replaceAll(/(file:\S+\/dist\/\S+\.js):(\d+):(\d+)/g, (frame, url, line, column) => {
    try {
      const map = new SourceMap(JSON.parse(readFileSync(new URL(`${url}.map`), 'utf8')));
      const place = map.findOrigin(Number(line), Number(column));
      if (!('fileName' in place)) return frame;
      return `${fileURLToPath(new URL(place.fileName, url))}:${place.lineNumber}:${place.columnNumber}`;
    } catch {
      return frame; // of another package, which has no map
    }
  });
}
