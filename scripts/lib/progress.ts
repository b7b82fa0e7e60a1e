/** Terminal output: results go to standard output, and the current activity to standard error. */
import { createLogUpdate } from 'log-update';
import prettyMs from 'pretty-ms';

export interface Progress {
  /** Set the current activity. */
  working(on: string): void;
  /** Show a detail of the current activity. */
  detail(text: string): void;
  /** Print a permanent line. */
  print(line: string): void;
  /** Stop showing activity. */
  end(): void;
}

const frames = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏'];
const redrawEvery = 100;
/** Minimum milliseconds between two details when each is printed as a line. */
const detailEvery = 10_000;

/** A spinner on a terminal; otherwise an occasional line of detail. */
export function openProgress(output: NodeJS.WriteStream, aside: NodeJS.WriteStream): Progress {
  return aside.isTTY ? movingProgress(output, aside) : plainProgress(output, aside);
}

function plainProgress(output: NodeJS.WriteStream, aside: NodeJS.WriteStream): Progress {
  let told = -Infinity;
  return {
    working: () => undefined,
    detail(text) {
      if (performance.now() - told < detailEvery) return;
      told = performance.now();
      aside.write(`  ${text}\n`);
    },
    print: (line) => output.write(`${line}\n`),
    end: () => undefined,
  };
}

function movingProgress(output: NodeJS.WriteStream, aside: NodeJS.WriteStream): Progress {
  // a hidden cursor would stay hidden after a kill
  const moving = createLogUpdate(aside, { showCursor: true });
  let current = '';
  let begun = performance.now();
  let about = '';
  let turn = 0;
  const draw = () => {
    if (current === '') return;
    turn = (turn + 1) % frames.length;
    const time = prettyMs(performance.now() - begun, { secondsDecimalDigits: 0 });
    moving(`${frames[turn] ?? ''} ${current} ${time}${about === '' ? '' : ` (${about})`}`);
  };
  const timer = setInterval(draw, redrawEvery);
  return {
    working(on) {
      if (on === current) return;
      current = on;
      about = '';
      begun = performance.now();
    },
    detail(text) {
      about = text;
    },
    print(line) {
      moving.clear();
      output.write(`${line}\n`);
      draw();
    },
    end() {
      clearInterval(timer);
      current = '';
      moving.clear();
    },
  };
}

/** Output is coloured on a capable terminal. NO_COLOR disables colours, and FORCE_COLOR enables them everywhere. */
export function hasColours(terminal: boolean, { NO_COLOR, FORCE_COLOR, TERM }: NodeJS.ProcessEnv = process.env): boolean {
  if ((NO_COLOR ?? '') !== '' || FORCE_COLOR === '0') return false;
  return (FORCE_COLOR ?? '') !== '' || (terminal && TERM !== 'dumb');
}

