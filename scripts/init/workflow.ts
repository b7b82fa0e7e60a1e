/** The workflows of examples/deploy-from-ci, for an app that has production and no staging. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { decodeText, notUtf8 } from '../../base/text-file.mjs';
import { variableFor } from '../../cluster/settings/heartbeat.js';
import { programDirectory } from '../lib/paths.js';
import type { Project, Service } from './values.js';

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
    [/^ +SHOP_STAGING_HEARTBEAT_URL: .*\n/m, ''],
    [/\bstaging\b/g, 'production'],
  ],
  gitlab: [
    [/"staging" or /, ''],
    [/^staging:\n(?: .*\n)+\n/m, ''],
    [/^#.*\nproduction-alone:\n(?: .*\n)+\n/m, ''],
  ],
};

/** As replacements, in which `$$` is one dollar sign. */
const secretOf: Readonly<Record<Service, (name: string) => string>> = {
  github: (name) => `$\${{ secrets.${name} }}`,
  gitlab: (name) => `$$${name}`,
};

/** Each login of the HTTP backend becomes a pair of keys with the same rights. */
function bucketEdits(service: Service): Edit[] {
  const secret = secretOf[service];
  return [
    [
      /^( +)TF_HTTP_USERNAME: .*\n +TF_HTTP_PASSWORD: .*(STATE_[A-Z]+)_PASSWORD.*/gm,
      `$1AWS_ACCESS_KEY_ID: ${secret('$2_KEY')}\n$1AWS_SECRET_ACCESS_KEY: ${secret('$2_SECRET')}`,
    ],
    [/STATE_READ_PASSWORD/, 'STATE_READ_KEY and STATE_READ_SECRET'],
  ];
}

function editsFor(service: Service, { name, bucket, backend }: Project): Edit[] {
  const withoutBackups: Edit = [/, backup --rehearse\]/, ']'];
  // GitLab gives a job its secrets unasked
  const heartbeat: Edit = [/SHOP_PRODUCTION_HEARTBEAT_URL/g, variableFor(name)];
  return [
    ...ofBoth,
    ...edits[service],
    ...(backend?.kind === 's3' ? bucketEdits(service) : []),
    ...(bucket === undefined ? [withoutBackups] : []),
    // last, because the name may have a word that another edit looks for
    ...(service === 'github' ? [heartbeat] : []),
    [/shop-production/, name],
  ];
}

export function workflowOf(service: Service, project: Project): string {
  const example = join(programDirectory, 'examples', 'deploy-from-ci', `${service}.yml`);
  return editsFor(service, project).reduce(
    (text, [found, replacement]) => {
      if (text.search(found) === -1) throw new Error(`${example} no longer has ${String(found)}`);
      return text.replace(found, replacement);
    },
    decodeText(readFileSync(example), notUtf8(example)),
  );
}
