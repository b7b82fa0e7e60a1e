/** The part of `provision` that gives Docker's data a disk. machine/pgraft-disk decides, in the plan and again when it acts. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { commandName } from '../../../base/commands.mjs';
import { programDirectory } from '../../../base/directories.mjs';
import { singleQuoted } from '../../lib/single-quoted.js';
import { sizeText } from '../../status/format.js';
import type { Decision } from './step.js';

function program(...args: readonly string[]): string {
  const text = readFileSync(join(programDirectory, 'machine', 'pgraft-disk'), 'utf8');
  return `bash -c ${[text, 'pgraft-disk', ...args].map(singleQuoted).join(' ')}`;
}

/** A script for root that changes nothing. @param device undefined if the user has named no disk for the machine */
export function diskProbe(device: string | undefined): string {
  return `${program('inspect', device ?? '')} 2>&1`;
}

/** Pure, apart from reading the program. @param output of diskProbe() */
export function planDisk(output: string, device: string | undefined): Decision {
  const lines = output.trim().split('\n');
  const fact = (key: string) => lines.find((line) => line.startsWith(`${key}=`))?.slice(key.length + 1);
  const [refusal, old] = [fact('refusal'), fact('old')];
  if (refusal !== undefined) return { refusals: [refusal] };

  const warnings = [
    old &&
      `${old} has Docker's data and the secrets from before the move to the disk. Never move it back; delete it ` +
        'once the machine has rebooted with its disk (docs/guide/data-disk.md#move-a-running-cluster)',
  ].filter((warning) => warning !== undefined);
  const script = program('apply', device ?? '', fact('bytes') ?? '');
  switch (fact('action') ?? '') {
    case 'none':
      return { warnings };
    case 'wait':
      return { steps: [{ title: 'Make Docker wait for the disk at /var/lib/docker', script }], warnings };
    case 'finish':
      return { steps: [{ title: "Finish the move of Docker's data to its disk, and start Docker", script }], warnings };
    case 'start':
      return {
        steps: [{ title: 'Start Docker, which an interrupted move of its data has left stopped', script }],
        warnings: [
          `Docker's data is not on its new disk yet; to move it, run "${commandName('provision', '--disk', '<device>')}"`,
        ],
      };
    case 'move': {
      const disk = fact('device') === device ? '' : `${fact('device') ?? ''}, `;
      const content = fact('unfinished') === undefined ? 'empty' : 'with the unfinished copy of an earlier run';
      const [size, used] = [sizeText(Number(fact('bytes'))), sizeText(Number(fact('used')))];
      const title = `Format ${device ?? ''} (${disk}${size}, ${content}), and move Docker's data (${used}) to it`;
      return { steps: [{ title, script, stopsDocker: true }], packages: ['e2fsprogs'] };
    }
    default:
      return { refusals: [`the disk for Docker's data could not be examined: ${lines.at(-1) || 'no answer'}`] };
  }
}
