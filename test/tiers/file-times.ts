/** Appends each file's start and duration to .pgraft/test-times.tsv, from which the order of the gate can be packed. */
import { appendFileSync, existsSync, mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Reporter, TestModule, Vitest } from 'vitest/node';

const columns = ['start', 'seconds', 'result', 'project', 'file'];

export class FileTimes implements Reporter {
  #path = '';
  readonly #started = new Map<string, Date>();

  onInit({ config }: Vitest): void {
    this.#path = join(config.root, '.pgraft', 'test-times.tsv');
  }

  /** A worker begins to load the file, which may build an image or compile a program. */
  onTestModuleQueued({ id }: TestModule): void {
    this.#started.set(id, new Date());
  }

  /** At once, so that a run that is cancelled leaves its times too. */
  onTestModuleEnd(module: TestModule): void {
    const start = this.#started.get(module.id);
    if (start === undefined) return;
    const seconds = ((Date.now() - start.getTime()) / 1_000).toFixed(1);
    const row = [start.toISOString(), seconds, module.state(), module.project.name, module.relativeModuleId];
    const rows = existsSync(this.#path) ? [row] : [columns, row];
    mkdirSync(dirname(this.#path), { recursive: true });
    appendFileSync(this.#path, rows.map((cells) => `${cells.join('\t')}\n`).join(''));
  }
}
