/** npm run docs: generates docs/reference/settings.md. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import prettier from 'prettier';
import { settingsPage } from '../cluster/settings/page.js';
import { main } from './lib/command.js';
import { projectDirectory } from './lib/paths.js';

new Command('docs').description('Generate docs/reference/settings.md from the settings schema.').parse();

await main(async () => {
  const path = join(projectDirectory, 'docs/reference/settings.md');
  const options = await prettier.resolveConfig(path);
  writeFileSync(path, await prettier.format(settingsPage(), { ...options, filepath: path }));
  console.log('docs/reference/settings.md is up to date');
  return 0;
});
