/** npm run docs: generates the settings page and the construct's props from cluster/settings/schema.ts, the table of modes and the list of exports. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import prettier from 'prettier';
import { settingsPage } from '../cluster/settings/page.js';
import { propsSource } from '../cluster/settings/props-source.js';
import { main } from './lib/command.js';
import { withExportsList } from './lib/exports-list.js';
import { projectDirectory } from './lib/paths.js';
import { withModesTable } from './operations/entry/modes-table.js';

new Command('docs')
  .description('Generate the settings page, the props, the table of modes and the list of exports.')
  .parse();

const commandsPage = 'docs/reference/commands.md';
const packagePage = 'docs/reference/package.md';
const read = (file: string) => readFileSync(join(projectDirectory, file), 'utf8');

const generated = {
  'docs/reference/settings.md': settingsPage,
  'constructs/setting-props.ts': propsSource,
  [commandsPage]: () => withModesTable(read(commandsPage)),
  [packagePage]: () => withExportsList(read(packagePage), read('index.ts')),
};

await main(async () => {
  for (const [file, generate] of Object.entries(generated)) {
    const path = join(projectDirectory, file);
    const options = await prettier.resolveConfig(path);
    writeFileSync(path, await prettier.format(generate(), { ...options, filepath: path }));
    console.log(`${file} is up to date`);
  }
  return 0;
});
