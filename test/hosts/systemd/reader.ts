/** Somebody who has installed the package in an app of their own, and types the guide for three machines of a rig. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { unpackedProject, userEnvironment } from '../../support/packed-project.js';
import { blockIn, blocksIn, withProgram } from '../../support/page-blocks.js';
import { run, type Ended } from '../../support/shell.js';
import type { Rig } from '../rig.js';
import { addressOf, operatorAddress } from '../rig/network.js';
import type { Machine } from './machine.js';

/** Milliseconds for one block. The first deploy compiles the images. */
export const blockDeadline = 25 * 60_000;

/** A block of the guide, with the addresses of the rig. @param index among the blocks of that language under the heading */
export function printed(page: string, heading: string, language = 'console', index = 0): string {
  const block = blocksIn(`guide/${page}.md`, heading, language)[index];
  if (block === undefined) throw new Error(`${page}.md has no ${language} block ${index + 1} under "${heading}"`);
  return block
    .replace('10.0.1.0/24', operatorAddress)
    .replaceAll(/\b10\.0\.0\.(\d)\b/g, (_, id) => addressOf(Number(id)));
}

export class Reader {
  private constructor(
    private readonly rig: Rig,
    private readonly directory: string,
    private readonly env: Readonly<Record<string, string | undefined>>,
  ) {}

  static async open(rig: Rig): Promise<Reader> {
    const directory = await unpackedProject(`${rig.name}-app`);
    writeFileSync(join(directory, 'cdktf.json'), blockIn('guide/own-stack.md', 'First steps', 'json'));
    // their computer has no engine, from which a deploy would copy the images
    const noEngine = `unix://${join(directory, 'no-engine')}`;
    return new Reader(rig, directory, { ...userEnvironment(directory), DOCKER_HOST: noEngine });
  }

  get main(): string {
    return readFileSync(join(this.directory, 'main.ts'), 'utf8');
  }

  set main(text: string) {
    writeFileSync(join(this.directory, 'main.ts'), text);
  }

  /** In the app's directory. It ends at the first command that fails. */
  async attempt(script: string, input = ''): Promise<Ended> {
    const [program, ...args] = this.rig.asOperator(['bash', '-ec', withProgram(script, this.directory)]);
    return run(program, args, { cwd: this.directory, env: this.env, input, deadline: blockDeadline });
  }

  /** @returns its output @throws Error with that when a command fails */
  async type(script: string, input = ''): Promise<string> {
    const { status, output } = await this.attempt(script, input);
    if (status !== 0) throw new Error(`${script}\nended with status ${status}:\n${output.slice(-8_000)}`);
    return output;
  }

  /** As type(), after logging in to the machine. */
  async typeOn({ ssh }: Machine, script: string): Promise<string> {
    return this.type(`ssh ${ssh} 'bash -ec "$(cat)"'`, script);
  }

  async saveOn({ ssh }: Machine, path: string, text: string): Promise<void> {
    await this.type(`ssh ${ssh} sudo tee ${path}`, text);
  }

  async status(): Promise<Ended> {
    return this.attempt('npx --no-install pgraft-cluster status');
  }

  close(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }
}
