/** A step that says from time to time how far it is. */
import type { Import } from '../types.js';

/** Milliseconds. Each look starts a program, and prints a line where there is no terminal. */
const interval = 5000;

export async function withProgress<T>(
  { report }: Pick<Import, 'report'>,
  title: string,
  look: () => Promise<string>,
  work: () => Promise<T>,
): Promise<T> {
  return report.step(title, async (progress) => {
    let timer: NodeJS.Timeout | undefined;
    const next = () => {
      timer = setTimeout(() => {
        // the work reports what is wrong
        void look()
          .catch(() => undefined)
          .then((line) => {
            if (timer === undefined) return;
            if (line !== undefined) progress(line);
            next();
          });
      }, interval);
    };
    next();
    try {
      return await work();
    } finally {
      clearTimeout(timer);
      timer = undefined;
    }
  });
}
