/** npx pgraft-cluster init: writes the files of a new app. It needs neither Docker nor Terraform. */
import { installedProgram } from '../../base/commands.mjs';
import { initProject } from '../init/init-project.js';
import type { Flags } from '../init/values.js';
import { openCommand } from '../lib/command-line.js';
import { UserError } from '../lib/errors.js';
import { seemsStandalone } from '../lib/own-stack.js';
import { isInstalled, projectDirectory } from '../lib/paths.js';
import { ask } from '../lib/question.js';

/** A flag that takes a list may be repeated. */
const list = (text: string, earlier?: string) => (earlier === undefined ? text : `${earlier},${text}`);

export const command = openCommand('init')
  .description(
    'Write the files of an app that declares a cluster. Without --name, it asks for the name, the machines, ' +
      "the clients' networks, the bucket, the place of Terraform's state and the heartbeat. " +
      'It overwrites no file, and deploys nothing.',
  )
  .option('--name <name>', "the cluster's name, such as shop-db")
  .option(
    '--hosts <list>',
    'one machine for each server, as in deploy@10.0.0.1,deploy@db2=10.0.0.2; without it, three servers run on this computer',
    list,
  )
  .option('--bucket <name>', 'the S3 bucket for the backups, or none to have no backups; --hosts needs it')
  .option('--endpoint <host>', "the host of the bucket's store, such as s3.eu-west-1.amazonaws.com")
  .option('--region <name>', "the bucket's region; by default the one in Amazon's endpoint, or else us-east-1")
  .option('--certificate <file>', "a PEM file with the store's CA certificate, if that CA is a private one")
  .option('--recipients <list>', 'public age keys that may restore the backups; without it, a key pair is made', list)
  .option(
    '--firewall <list>',
    "the clients' networks, as in 10.0.1.0/24, or own if you have a firewall of your own; --hosts needs it",
    list,
  )
  .option(
    '--backend <url>',
    "where Terraform keeps its state: s3://<bucket> in the backups' store, an HTTP backend's URL, or by default local",
  )
  .option('--heartbeat <answer>', 'yes if the cluster is to call a URL while it is well; by default no')
  .option('--ci <service>', 'also write the workflow for github or gitlab; it needs --hosts and --backend')
  .addHelpText(
    'after',
    // not commandName(), whose form for a checkout would always be refused
    `\nExample, in a directory where the package is installed: ${installedProgram} init --name shop-db\nMore: docs/reference/commands.md#init`,
  );

export async function run(): Promise<number> {
  if (!isInstalled)
    throw new UserError(
      'init writes an app of your own, and this directory has the sources of pgraft-cluster; ' +
        'install the package in another directory and run init there, as in docs/guide/own-stack.md',
    );
  // the commands would go on to take that cluster, and not the one of the new app
  if (seemsStandalone('pgraft'))
    throw new UserError(
      'the command start has already deployed the cluster pgraft from this directory, and later commands would act on that cluster instead of the new one; run init in another directory',
    );
  const onTerminal = async (question: string) =>
    ask(question, { output: process.stderr, interrupted: 'nothing was written' });
  const hasTerminal = process.stdin.isTTY && process.stderr.isTTY;
  console.log(await initProject(projectDirectory, command.opts<Flags>(), hasTerminal ? onTerminal : undefined));
  return 0;
}
