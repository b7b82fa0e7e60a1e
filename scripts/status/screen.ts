/** Redraws the terminal without flicker by overwriting each line in place. */
import { stripVTControlCharacters } from 'node:util';
import wrapAnsi from 'wrap-ansi';

const toAlternate = '\x1b[?1049h\x1b[?25l';
const toNormal = '\x1b[?25h\x1b[?1049l';
const home = '\x1b[H';
const eraseLine = '\x1b[K';
const eraseBelow = '\x1b[J';
const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

export interface Screen {
  /** Resolves on Ctrl-C or another termination signal. */
  readonly ended: Promise<void>;
  readonly closed: boolean;
  /** Replaces the screen's contents with `text`. */
  draw(text: string): void;
  /** Restores the terminal and prints the last frame. */
  close(): void;
}

/** Takes over the terminal until a signal arrives or `close` is called. */
export function openScreen(output: NodeJS.WriteStream): Screen {
  let closed = false;
  let last = '';
  let end: () => void = () => undefined;
  const ended = new Promise<void>((resolve) => (end = resolve));
  const paint = () => output.write(picture(last, output.columns, output.rows));
  const onSignal = () => {
    closed = true;
    end();
  };
  output.write(toAlternate);
  output.on('resize', paint);
  for (const name of signals) process.on(name, onSignal);
  return {
    ended,
    get closed() {
      return closed;
    },
    draw(text) {
      last = text;
      if (!closed) paint();
    },
    close() {
      closed = true;
      output.off('resize', paint);
      for (const name of signals) process.off(name, onSignal);
      output.write(`${toNormal}${last}\n`);
    },
  };
}

/** Renders `text` for a terminal of this size without scrolling. Drops empty lines first if it does not fit. Pure. */
export function picture(text: string, columns: number, rows: number): string {
  const all = text.split('\n').flatMap((line) => wrapped(line, columns));
  const lines = all.length <= rows ? all : all.filter((line) => line !== '');
  const fitting =
    lines.length <= rows ? lines : [...lines.slice(0, rows - 1), `… ${lines.length - rows + 1} more lines`];
  return `${home}${fitting.map((line) => `${line}${eraseLine}`).join('\n')}${eraseBelow}`;
}

const indent = '  ';

/** Wraps `line` at `columns` characters, between words where possible, preserving colours. Pure. */
export function wrapped(line: string, columns: number): string[] {
  if (stripVTControlCharacters(line).length <= columns) return [line];
  const [margin = ''] = /^ */.exec(line) ?? [];
  const width = columns - margin.length;
  const [first = '', ...rest] = wrapAnsi(line.slice(margin.length), width, { hard: true }).split('\n');
  // Only trailing spaces overflowed.
  if (rest.length === 0) return [`${margin}${first}`];
  const more = wrapAnsi(rest.join(' '), width - indent.length, { hard: true }).split('\n');
  return [`${margin}${first}`, ...more.map((piece) => `${margin}${indent}${piece}`)];
}
