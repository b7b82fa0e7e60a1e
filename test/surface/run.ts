/** npm run surface: rewrites the report of the public surface, or freezes that of a release. */
import { existsSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { Command } from 'commander';
import { mustRun } from '../support/shell.js';
import { apiReport, apiReportFile } from './api-report.js';
import { releasedDirectory, repository, surfaceFile, surfaceOf } from './surface.js';

const command = new Command('surface')
  .description('Rewrite the report of the public surface.')
  .option('--freeze <release>', 'instead, record what this release has, which must then stay')
  .option('--commit <commit>', 'with --freeze: its commit', 'HEAD')
  .parse();
const { freeze, commit } = command.opts<{ freeze?: string; commit: string }>();

if (freeze === undefined) {
  write(surfaceFile, textOf(repository));
  write(apiReportFile, await apiReport());
} else {
  if (!/^\w[\w.-]*$/.test(freeze)) command.error(`error: "${freeze}" is no name of a release; give its version`);
  const file = join(releasedDirectory, `${freeze}.txt`);
  if (existsSync(file)) command.error(`error: ${freeze} is frozen already; give the version of the new release`);
  write(file, await textOfCommit());
}

async function textOfCommit(): Promise<string> {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'pgraft-surface-')));
  try {
    await mustRun('git', ['archive', '--output', join(root, 'tree.tar'), commit], { cwd: repository });
    await mustRun('tar', ['--extract', '--file', 'tree.tar'], { cwd: root });
    symlinkSync(join(repository, 'node_modules'), join(root, 'node_modules'));
    return textOf(root);
  } finally {
    rmSync(root, { recursive: true });
  }
}

function textOf(root: string): string {
  return `${surfaceOf(root).join('\n')}\n`;
}

function write(file: string, text: string): void {
  writeFileSync(file, text);
  console.log(`Wrote ${relative(repository, file)}`);
}
