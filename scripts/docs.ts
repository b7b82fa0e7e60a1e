/**
 * npm run docs: generates the settings page and the construct's props from cluster/settings/schema.ts, the table of modes,
 * the list of exports, the alerts' limits and the entry point's constants.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import prettier from 'prettier';
import { withHealthLimits } from '../cluster/alert-rules.js';
import { entryPointConstants } from '../cluster/entry-point-constants.js';
import { settingsPage } from '../cluster/settings/page.js';
import { propsSource } from '../cluster/settings/props-source.js';
import { main } from './lib/command.js';
import { withExportsList } from './lib/exports-list.js';
import { projectDirectory } from './lib/paths.js';
import { withModesTable } from './operations/entry/modes-table.js';

new Command('docs')
  .description('Generate the settings page, the props, the table of modes, the list of exports and the limits.')
  .parse();

const commandsPage = 'docs/reference/commands.md';
const constructPage = 'docs/reference/construct.md';
const alerts = 'monitoring/alerts.yml';
const read = (file: string) => readFileSync(join(projectDirectory, file), 'utf8');

const generated = {
  'docs/reference/settings.md': settingsPage,
  'constructs/setting-props.ts': propsSource,
  [commandsPage]: () => withModesTable(read(commandsPage)),
  [constructPage]: () => withExportsList(read(constructPage), read('index.ts')),
  [alerts]: () => withHealthLimits(read(alerts)),
  'images/server/node/lib/constants.sh': entryPointConstants,
};

await main(async () => {
  for (const [file, generate] of Object.entries(generated)) {
    const path = join(projectDirectory, file);
    const options = await prettier.resolveConfig(path);
    const text = generate();
    // Prettier knows no bash
    writeFileSync(path, file.endsWith('.sh') ? text : await prettier.format(text, { ...options, filepath: path }));
    console.log(`${file} is up to date`);
  }
  return 0;
});
