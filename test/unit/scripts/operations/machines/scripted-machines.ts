/** Machines whose docker is the script beside this file, for what needs processes and pipes. */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { Machine } from '../../../../../cluster/hosts.js';
import { openDocker, type Docker } from '../../../../../scripts/access/docker.js';
import { enginesFor } from '../../../../../scripts/access/engines.js';
import { localTransport, type Transport } from '../../../../../scripts/access/transport.js';
import { $ } from '../../../../../scripts/lib/shell.js';
import { prefix } from '../../fake-machines.js';

export const scriptedDocker = join(import.meta.dirname, 'docker');

/** They are removed when the test ends. Engine 0 is for a test's local one. */
export class ScriptedMachines {
  readonly directory = mkdtempSync(join(tmpdir(), 'pgtest-machines-'));
  readonly docker: Docker;

  constructor(machines: readonly Machine[]) {
    for (const id of [0, ...machines.map((machine) => machine.id)]) {
      mkdirSync(this.file(id, ''));
      this.put('architecture', [id], 'amd64\n');
    }
    this.docker = openDocker(enginesFor(prefix, machines, ({ id }) => this.transport(id)));
    // of two commands that ran at once, the one that was not waited for may still note its call
    onTestFinished(async () => rm(this.directory, { recursive: true, force: true, maxRetries: 5 }));
  }

  environment(id: number): NodeJS.ProcessEnv {
    return {
      ...process.env,
      PATH: `${import.meta.dirname}${delimiter}${process.env['PATH'] ?? ''}`,
      ENGINE: this.file(id, ''),
    };
  }

  transport(id: number): Transport {
    return localTransport($, this.environment(id));
  }

  file(id: number, name: string): string {
    return join(this.directory, String(id), name);
  }

  /** `image`, `down`, `full` and `offline` make an engine so. Its image stays `packed`, or is `used` by a container. */
  put(name: string, ids: readonly number[], text = name): this {
    for (const id of ids) writeFileSync(this.file(id, name), text);
    return this;
  }

  read(id: number, name: string): string | undefined {
    return existsSync(this.file(id, name)) ? readFileSync(this.file(id, name), 'base64') : undefined;
  }

  /** The ids of the machines that have a lock. */
  locked(): number[] {
    const hasLock = (id: number) => {
      try {
        return readlinkSync(this.file(id, 'lock')) !== '';
      } catch {
        return false;
      }
    };
    return (this.docker.machines ?? []).map(({ id }) => id).filter(hasLock);
  }

  /** The ids of the engines that were given a command which begins with `verb`. */
  ran(verb: string): number[] {
    const calls = (id: number) => readFileSync(this.file(id, 'calls'), { encoding: 'utf8', flag: 'a+' });
    const ids = [0, ...(this.docker.machines ?? []).map(({ id }) => id)];
    return ids.filter((id) =>
      calls(id)
        .split('\n')
        .some((call) => call.startsWith(verb)),
    );
  }
}
