/** Keeps Terraform's output for a standalone cluster in `cdktf.log`, and finds the cause of a failure in it. */
import { join, resolve } from 'node:path';
import { stateDirectory } from '../../../cluster/state-path.js';
import type { Ended } from '../../lib/interruption.js';
import { projectDirectory } from '../../lib/paths.js';
import { openTranscript } from '../../lib/transcript.js';
import { logRedactor } from '../../plan/redact.js';
import { knownSecrets } from '../../state/secrets.js';
import { followTerraform } from '../follow-terraform.js';
import type { TerraformCall } from '../run-terraform.js';

export interface TerraformLog {
  /** The file, relative to the project's directory. */
  readonly path: string;
  readonly add: (lines: readonly string[]) => void;
  /** Runs Terraform to its end, and adds its output. `cause` has its errors if it has failed. */
  readonly run: (args: readonly string[], call: TerraformCall) => Promise<Ended & { readonly cause: string }>;
}

/** @param output gets each line too */
export function openTerraformLog(prefix: string, output: (line: string) => void): TerraformLog {
  const path = join(stateDirectory(prefix), 'cdktf.log');
  const logLine = logRedactor();
  // read at the first line, by when a deploy has got them from the servers
  let secrets: readonly string[] | undefined;
  const transcript = openTranscript(resolve(projectDirectory, path), (line) =>
    logLine(line, (secrets ??= knownSecrets(prefix))),
  );
  const add = (lines: readonly string[]) => {
    for (const line of lines) {
      transcript.add(line);
      output(line);
    }
  };
  const run: TerraformLog['run'] = async (args, call) => {
    const { causes, ...ended } = await followTerraform(args, call, { onLines: add, notify: console.error });
    const failure = transcript.failure();
    if (failure !== undefined) console.error(`warning: ${path} lacks some or all of Terraform's output: ${failure}`);
    return { ...ended, cause: causes.join('\n') || transcript.excerpt() };
  };
  return { path, add, run };
}
