/** Terminal output: results go to standard output, and the current activity to standard error. */
import { createLogUpdate } from 'log-update';
import prettyMs from 'pretty-ms';

export interface Progress {
  /** Set the current activity. */
  readonly working: (on: string) => void;
  /** Show a detail of the current activity. */
  readonly detail: (text: string) => void;
  /** Print a permanent line. */
  readonly print: (line: string) => void;
  /** Stop showing activity. */
  readonly end: () => void;
}

const frames = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏'];
const redrawEvery = 100;
/** Minimum milliseconds between two details when each is printed as a line. */
const detailEvery = 10_000;

/** A spinner on a terminal; otherwise an occasional line of detail. */
export function openProgress(output: NodeJS.WriteStream, errors: NodeJS.WriteStream): Progress {
  return errors.isTTY ? spinnerProgress(output, errors) : plainProgress(output, errors);
}

function plainProgress(output: NodeJS.WriteStream, errors: NodeJS.WriteStream): Progress {
  let lastPrinted = -Infinity;
  return {
    working: () => undefined,
    detail(text) {
      if (performance.now() - lastPrinted < detailEvery) return;
      lastPrinted = performance.now();
      errors.write(`  ${text}\n`);
    },
    print: (line) => output.write(`${line}\n`),
    end: () => undefined,
  };
}

function spinnerProgress(output: NodeJS.WriteStream, errors: NodeJS.WriteStream): Progress {
  // a hidden cursor would stay hidden after a kill
  const spinner = createLogUpdate(errors, { showCursor: true });
  let current = '';
  let begun = performance.now();
  let detail = '';
  let frame = 0;
  const draw = () => {
    if (current === '') return;
    frame = (frame + 1) % frames.length;
    const time = prettyMs(performance.now() - begun, { secondsDecimalDigits: 0 });
    spinner(`${frames[frame] ?? ''} ${current} ${time}${detail === '' ? '' : ` (${detail})`}`);
  };
  const timer = setInterval(draw, redrawEvery);
  return {
    working(on) {
      if (on === current) return;
      current = on;
      detail = '';
      begun = performance.now();
    },
    detail(text) {
      detail = text;
    },
    print(line) {
      spinner.clear();
      output.write(`${line}\n`);
      draw();
    },
    end() {
      clearInterval(timer);
      current = '';
      spinner.clear();
    },
  };
}

/** Output is coloured on a capable terminal. NO_COLOR disables colours, and FORCE_COLOR enables them everywhere. */
export function hasColours(
  terminal: boolean,
  { NO_COLOR, FORCE_COLOR, TERM }: NodeJS.ProcessEnv = process.env,
): boolean {
  if ((NO_COLOR ?? '') !== '' || FORCE_COLOR === '0') return false;
  return (FORCE_COLOR ?? '') !== '' || (terminal && TERM !== 'dumb');
}
