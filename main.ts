/**
 * What `cdktf` runs: it declares the standalone stack from the settings. Under a plain `cdktf deploy` or `destroy`,
 * beginDeploy() first takes the lock, asks Docker, and repairs the state after a killed deploy.
 */
import { join } from 'node:path';
import { App } from 'cdktf';
import { loadSettings, projectEnvironment } from './cluster/settings/load.js';
import { SettingsError } from './cluster/settings/checks.js';
import { declareStack } from './constructs/stack.js';
import { foreignState, stackId } from './cluster/state-path.js';
import { UserError } from './scripts/lib/errors.js';
import { projectDirectory } from './scripts/lib/paths.js';
import { offerProvider } from './scripts/lib/terraform-provider.js';
import { beginDeploy } from './scripts/app/standalone/begin-deploy.js';

try {
  const elsewhere = foreignState(process.env);
  if (elsewhere !== undefined) throw new SettingsError([elsewhere]);
  const given = loadSettings(projectDirectory);
  // validation would run `terraform version` for every hook; required_version makes the same check once
  const app = new App({ stackTraces: false, skipValidation: true });
  const settings = await beginDeploy(given, app.outdir, projectDirectory);
  declareStack(app, settings, projectDirectory);
  app.synth();
  offerProvider(join(app.outdir, 'stacks', stackId), settings.dockerProvider, projectEnvironment(projectDirectory));
} catch (error) {
  // a user's mistake gets a message, not a stack trace
  const mistakes =
    error instanceof SettingsError ? error.mistakes : error instanceof UserError ? [error.message] : undefined;
  if (mistakes === undefined) throw error;
  for (const mistake of mistakes) console.error(mistake);
  process.exitCode = 1;
}
