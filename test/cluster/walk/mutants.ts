/** Faults of 0.2.0, to be planted in the installed package. A walk without a finding proves something only if it finds these. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mustRun } from '../../support/shell.js';

export interface Mutant {
  readonly file: string;
  /** Occurs exactly once. */
  readonly from: string;
  readonly to: string;
  readonly aim: readonly string[];
  /** Any other failure is not this fault. */
  readonly finding: RegExp;
}

export const mutants: Readonly<Record<string, Mutant>> = {
  'pathless-restore': {
    file: 'scripts/operations/backups/database/function-paths.ts',
    from: 'const functions = await readRows<PinnedFunction>(session, functionsSql);',
    to: 'const functions: PinnedFunction[] = [];',
    aim: ['tls', 'restore-database'],
    finding: /restore --database[^]*function \w+\(\w+\) does not exist/,
  },
  'silent-review': {
    file: 'scripts/plan/catalog.ts',
    from: 'existing ?? asDeployed(planned.before, doomed)',
    to: 'existing ?? asDeployed(nothingDeclared, doomed)',
    aim: ['locked', 'pull-request'],
    finding: /the risks in the review of locked/,
  },
  'locked-out-certificate': {
    file: 'scripts/operations/reconcile/steps.ts',
    from: 'modes: withReader, ...certificates',
    to: 'modes: withPrimary, ...certificates',
    aim: ['tls', 'certificate', 'second-site'],
    finding: /a login at the standby cluster.*client certificate/,
  },
};

/** @throws Error for an unknown name */
export function mutantNamed(name: string): Mutant {
  const mutant = mutants[name];
  if (mutant === undefined)
    throw new Error(`there is no mutant "${name}"; there are ${Object.keys(mutants).join(', ')}`);
  return mutant;
}

/** @throws Error when the package in `directory` no longer has the text that is to be replaced */
export function mutated({ file, from, to }: Mutant, directory: string): string {
  const parts = readFileSync(join(directory, file), 'utf8').split(from);
  if (parts.length !== 2) throw new Error(`${file} has "${from}" ${parts.length - 1} times; adapt the mutant`);
  return parts.join(to);
}

export async function plant(mutant: Mutant, app: string): Promise<void> {
  const installed = join(app, 'node_modules', 'pgraft-cluster');
  writeFileSync(join(installed, mutant.file), mutated(mutant, installed));
  const build = "await (await import('./setup/dist.mjs')).ensureBuilt('cli')";
  await mustRun('node', ['--input-type=module', '--eval', build], { cwd: installed });
}
