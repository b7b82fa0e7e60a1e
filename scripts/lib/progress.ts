/** Finished lines on standard output, and beside them, on standard error, what goes on now. */
import { createLogUpdate } from 'log-update';
import prettyMs from 'pretty-ms';

export interface Progress {
  /** What is being worked on, until something else is. */
  working(on: string): void;
  /** Something new about it. */
  detail(text: string): void;
  /** A line that stays. */
  print(line: string): void;
  /** Nothing is being worked on any more. */
  end(): void;
}

const frames = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏'];
const redrawEvery = 100;
/** Milliseconds between two details where each is a line of its own. */
const detailEvery = 10_000;

/** On a terminal one line that changes, else a line for a detail now and then. */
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

/**
 * Whether output has colours: where it is a terminal that has them and the person has not refused them (NO_COLOR; FORCE_COLOR asks for
 * them everywhere).
 */
export function hasColours(terminal: boolean, { NO_COLOR, FORCE_COLOR, TERM }: NodeJS.ProcessEnv = process.env): boolean {
  if ((NO_COLOR ?? '') !== '' || FORCE_COLOR === '0') return false;
  return (FORCE_COLOR ?? '') !== '' || (terminal && TERM !== 'dumb');
}

