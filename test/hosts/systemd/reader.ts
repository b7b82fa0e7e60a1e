/** Somebody who has installed the package in an empty directory, and types the guide for the machines of a rig. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { singleQuoted } from '../../../scripts/lib/single-quoted.js';
import { unpackedProject, userEnvironment } from '../../support/packed-project.js';
import { blocksIn, withProgram } from '../../support/page-blocks.js';
import { run, type Ended } from '../../support/shell.js';
import { openTerminal } from '../../support/terminal.js';
import type { Rig } from '../rig.js';
import { addressOf } from '../rig/network.js';
import type { Machine } from './machine.js';

/** Milliseconds for one block. The first deploy may compile the images. */
export const blockDeadline = 25 * 60_000;

const spinner = /^[\u2800-\u28ff]/;

export const program = 'npx --no-install pgraft-cluster';

/** It has the operator's address. */
export const clientNetwork = `${addressOf(240)}/28`;

/** A block of the manual, with the addresses of the rig. @param index among the blocks of that language under the heading */
export function printed(page: string, heading: string, language = 'console', index = 0): string {
  const block = blocksIn(`${page}.md`, heading, language)[index];
  if (block === undefined) throw new Error(`${page}.md has no ${language} block ${index + 1} under "${heading}"`);
  return withAddresses(block);
}

export function withAddresses(block: string): string {
  return block
    .replaceAll('10.0.1.0/24', clientNetwork)
    .replaceAll(/\b10\.0\.0\.(\d)\b/g, (_, id) => addressOf(Number(id)));
}

export class Reader {
  /** The `export` commands that they have typed, which hold for later blocks too. */
  private exports = '';

  private constructor(
    private readonly rig: Rig,
    readonly directory: string,
    private readonly env: Readonly<Record<string, string | undefined>>,
  ) {}

  /** @param hasEngine whether their computer has this machine's engine, from which a deploy copies the images */
  static async open(rig: Rig, { hasEngine = false } = {}): Promise<Reader> {
    const directory = await unpackedProject(`${rig.name}-app`);
    const usual = Object.entries(userEnvironment(directory)).filter(([name]) => !name.startsWith('AWS_'));
    const engine = !hasEngine && { DOCKER_HOST: `unix://${join(directory, 'no-engine')}` };
    return new Reader(rig, directory, { ...Object.fromEntries(usual), ...engine });
  }

  get main(): string {
    return readFileSync(join(this.directory, 'main.ts'), 'utf8');
  }

  set main(text: string) {
    writeFileSync(join(this.directory, 'main.ts'), text);
  }

  /** Changes main.ts. @param replacement as for String.replace() */
  edit(found: string | RegExp, replacement: string): void {
    const edited = this.main.replace(found, replacement);
    if (edited === this.main) throw new Error(`main.ts lacks ${String(found)}:\n${edited}`);
    this.main = edited;
  }

  /** In the app's directory. It ends at the first command that fails. */
  async attempt(script: string, input = ''): Promise<Ended> {
    const [shell, ...args] = this.shellFor(script);
    return run(shell, args, { cwd: this.directory, env: this.env, input, deadline: blockDeadline });
  }

  /** @returns its output @throws Error with that when a command fails */
  async type(script: string, input = ''): Promise<string> {
    return outputOf(script, await this.attempt(script, input));
  }

  /** As type(), but at a terminal, where they answer each question with yes. */
  async typeAndAgree(script: string): Promise<string> {
    const [question, ended] = ['[y/N]', 'the shell has ended'];
    const command = this.shellFor(`trap 'echo ${ended}' EXIT\n${script}`).map(singleQuoted).join(' ');
    const env = { ...Object.fromEntries(Object.keys(process.env).map((name) => [name, undefined])), ...this.env };
    const terminal = openTerminal(command, { cwd: this.directory, columns: 200, rows: 50, env });
    try {
      for (let answered = 0; ; answered += 1) {
        const isOver = (text: string) => text.includes(ended);
        const isWaiting = (text: string) => isOver(text) || text.split(question).length > answered + 1;
        if (isOver(await terminal.until('a question', isWaiting, blockDeadline))) break;
        terminal.type('y\n');
      }
      const status = await terminal.end(blockDeadline);
      const lines = stripVTControlCharacters(terminal.output()).split(/[\r\n]+/);
      return outputOf(script, { status, output: lines.filter((line) => !spinner.test(line)).join('\n') });
    } finally {
      terminal.close();
    }
  }

  /** As type(), after logging in to the machine. */
  async typeOn({ ssh }: Machine, script: string): Promise<string> {
    return this.type(`ssh ${ssh} 'bash -ec "$(cat)"'`, script);
  }

  async status(): Promise<Ended> {
    return this.attempt(`${program} status`);
  }

  close(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }

  private shellFor(script: string) {
    const whole = this.exports + withProgram(script, this.directory);
    this.exports += script.match(/^export .*\n/gm)?.join('') ?? '';
    return this.rig.asOperator(['bash', '-ec', whole]);
  }
}

function outputOf(script: string, { status, output }: Pick<Ended, 'status' | 'output'>): string {
  if (status !== 0) throw new Error(`${script}\nended with status ${status}:\n${output.slice(-8_000)}`);
  return output;
}
