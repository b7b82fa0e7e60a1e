/** The workflows of examples/deploy-from-ci, for an app that has production and no staging. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { decodeText, notUtf8 } from '../../base/text-file.mjs';
import { programDirectory } from '../lib/paths.js';
import type { Service } from './values.js';

export const workflowPaths: Readonly<Record<Service, string>> = {
  github: '.github/workflows/database.yml',
  gitlab: '.gitlab-ci.yml',
};

type Edit = readonly [found: RegExp, replacement: string];

const ofBoth: readonly Edit[] = [
  [/: staging, then production\.\n# Copy this to .*/, '.'],
  [/\bstaging, (?=production\])/g, ''],
];

const edits: Readonly<Record<Service, readonly Edit[]>> = {
  github: [
    [/environments "staging" and "production", which admit/, 'environment "production", which admits'],
    // the job of staging has the steps and waits for no other job, so it becomes that of production
    [/^ {2}production:\n(?: {4}.*\n)+\n/m, ''],
    [/ &deploy$/m, ''],
    [/\bstaging\b/g, 'production'],
  ],
  gitlab: [
    [/"staging" or /, ''],
    [/^staging:\n(?: .*\n)+\n/m, ''],
    [/^#.*\nproduction-alone:\n(?: .*\n)+\n/m, ''],
  ],
};

export function workflowOf(service: Service): string {
  const example = join(programDirectory, 'examples', 'deploy-from-ci', `${service}.yml`);
  return [...ofBoth, ...edits[service]].reduce(
    (text, [found, replacement]) => {
      if (text.search(found) === -1) throw new Error(`${example} no longer has ${String(found)}`);
      return text.replace(found, replacement);
    },
    decodeText(readFileSync(example), notUtf8(example)),
  );
}
