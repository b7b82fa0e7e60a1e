/** Lets a deploy use the SSH connections that the provider has opened for its review (constructs/shared-ssh.ts). */
import { mkdirSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { stackId } from '../../../cluster/state-path.js';
import { planDirectory } from '../../lib/terraform-plan.js';
import { deployDirectory } from '../../lib/terraform.js';

/** Their sockets are in the stack's directory, and a plan has one of its own. */
export function handOverLogins(prefix: string): void {
  const from = join(planDirectory(prefix), 'stacks', stackId);
  const to = join(deployDirectory(prefix), 'stacks', stackId);
  try {
    for (const { name } of readdirSync(from, { withFileTypes: true }).filter((entry) => entry.isSocket())) {
      mkdirSync(to, { recursive: true, mode: 0o700 });
      renameSync(join(from, name), join(to, name));
    }
  } catch {
    // as between two file systems; the provider logs in again
  }
}
