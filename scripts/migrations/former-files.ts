/**
 * The files that 0.1.0 kept in a cluster's directory. They are read in place until cluster.json is first written, because
 * a synthesis needs them, and that holds no lock under which it could convert them.
 */
import { existsSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import type { ClusterRecord } from '../../cluster/cluster-record.js';
import { parsed, rewriteFix } from '../../cluster/record-file.js';
import { lockInfoPath, statePath } from '../../cluster/state-path.js';

const recordFiles = ['first-deploy.json', 'unfinished', 'strangers.json', 'failover-paused'];
const firstDeploy = z.strictObject({ attempt: z.int(), finished: z.boolean() });

/** @throws SettingsError when a file is damaged */
export function readFormerRecord(directory: string): ClusterRecord {
  const [first = '', unfinished = '', , paused = ''] = recordFiles.map((name) => join(directory, name));
  return {
    firstDeploy: parsed(first, firstDeploy, rewriteFix('{"attempt": 1, "finished": true}')),
    unfinished: existsSync(unfinished) || undefined,
    failoverPaused: existsSync(paused) || undefined,
  };
}

export function forgetFormerRecord(directory: string): void {
  for (const name of recordFiles) rmSync(join(directory, name), { force: true });
}

/** Removes the state of the separate stack that held only the image. */
export function forgetFormerState(root: string, prefix: string): void {
  const path = join(dirname(statePath(root, prefix)), 'terraform.image.tfstate');
  for (const name of [path, `${path}.backup`, lockInfoPath(path)]) rmSync(name, { force: true });
}
