/** Has the Docker provider log in to a machine once. It would otherwise do so for each of its connections. */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import type { Construct } from 'constructs';

/** Seconds for which an idle connection stays: from a plan to its apply. */
const persistence = 60;

/** What ssh does with its socket. It exits where that fails, as on a Windows drive under WSL. */
const probe = `
  const { linkSync, rmSync } = require('node:fs');
  const name = 'ssh-probe-' + process.pid;
  const server = require('node:net').createServer().listen(name, () => {
    try { linkSync(name, name + '-link'); rmSync(name + '-link'); } finally { server.close(); }
  });`;

/** @returns the options of ssh for a target; none where the app's output directory cannot hold a socket */
export function sharingOptions(scope: Construct): (ssh: string) => string[] {
  const { outdir } = scope.node.root as unknown as { readonly outdir: string };
  if (spawnSync(process.execPath, ['--input-type=commonjs', '--eval', probe], { cwd: outdir }).status !== 0)
    return () => [];
  return (ssh) => {
    // Relative to the stack's directory: that exists wherever the stack is applied, and no other project has it, whose
    // configuration may lead the same target to another machine.
    const socket = `ssh-${createHash('sha256').update(ssh).digest('hex').slice(0, 12)}`;
    return ['ControlMaster=auto', `ControlPersist=${persistence}`, `ControlPath=${socket}`].flatMap((one) => [
      '-o',
      one,
    ]);
  };
}
