/** Runs conda-forge's actionlint with these arguments. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { main, waitForExit } from '../../scripts/lib/command.js';
import { condaEnvironment } from '../support/conda.js';

await main(async () => {
  const program = join(await condaEnvironment('actionlint=1.7.12'), 'bin', 'actionlint');
  return waitForExit(spawn(program, process.argv.slice(2), { stdio: 'inherit' }));
});
