import prettyMs from 'pretty-ms';
import { openProgress, type Progress } from './progress.js';

/** Reports the steps of a command to the user. */
export interface Report {
  /** Run `work` as a step: its title while it runs, the time it took when done. */
  step<T>(title: string, work: (progress: (line: string) => void) => Promise<T>): Promise<T>;
  /** Print a line outside of any step. */
  note(line: string): void;
}

/** Plain lines, plus a spinner on a terminal. Terraform prefixes a hook's lines with its resource. */
export function openReport(output: NodeJS.WriteStream = process.stdout): Report {
  return output.isTTY ? terminalReport(output) : lineReport((line) => output.write(`${line}\n`));
}

/** Steps as plain lines, one when done, and one for each progress report. */
export function lineReport(write: (line: string) => void): Report {
  return {
    note: write,
    async step(title, work) {
      const start = performance.now();
      const took = () => prettyMs(performance.now() - start);
      try {
        const value = await work((line) => {
          write(`  ${line}`);
        });
        write(`✓ ${title} (${took()})`);
        return value;
      } catch (error) {
        write(`✗ ${title} (${took()})`);
        throw error;
      }
    },
  };
}

/** Reports substeps as the progress of an enclosing step. */
export function nestedReport(progress: (line: string) => void): Report {
  return {
    note: progress,
    step: async (title, work) => {
      progress(title.replace(/^\d+\. /, ''));
      return work(progress);
    },
  };
}

/** Shows a spinner only while a step runs, so that the caller has nothing to close. */
function terminalReport(output: NodeJS.WriteStream): Report {
  return {
    note: (line) => output.write(`${line}\n`),
    async step(title, work) {
      const progress = openProgress(output, process.stderr);
      progress.working(title);
      try {
        const lines = lineReport((line) => {
          progress.print(line);
        });
        return await lines.step(title, async () =>
          work((detail) => {
            progress.detail(detail);
          }),
        );
      } finally {
        progress.end();
      }
    },
  };
}

/** Steps as finished lines, and as what is being worked on until then. */
export function progressReport(progress: Progress): Report {
  return {
    note: (line) => {
      progress.print(line);
    },
    async step(title, work) {
      const begun = performance.now();
      progress.working(title);
      const value = await work((line) => {
        progress.detail(line);
      });
      progress.print(`✓ ${title} (${prettyMs(performance.now() - begun)})`);
      return value;
    },
  };
}
