/** The control groups in which the engine of a test host keeps its containers. Both versions of cgroups have them. */
import { existsSync, readdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const root = '/sys/fs/cgroup';

/** Under cgroups 1 a paused container outlives SIGKILL until it is thawed. */
export function thaw(host: string): void {
  const freezer = join(root, 'freezer', host);
  for (const group of existsSync(freezer) ? below(freezer) : []) writeFileSync(join(group, 'freezer.state'), 'THAWED');
}

/** Of the hosts whose name `isGone`, once their processes have ended. */
export function removeCgroups(isGone: (host: string) => boolean): void {
  const hierarchies = existsSync(join(root, 'cgroup.controllers')) ? [root] : below(root);
  for (const hierarchy of hierarchies) {
    for (const host of readdirSync(hierarchy).filter(isGone)) removeTree(join(hierarchy, host));
  }
}

function removeTree(group: string): void {
  below(group).forEach(removeTree);
  rmdirSync(group);
}

function below(directory: string): string[] {
  const entries = readdirSync(directory, { withFileTypes: true });
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => join(directory, name));
}
