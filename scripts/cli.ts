/** The command line: one program, which loads only the module of the command that runs. */
import { Command } from 'commander';
import { expectCommand, type commands } from '../base/commands.mjs';
import { projectDirectory } from '../base/directories.mjs';
import { enclosingApp, hasOwnApp } from '../base/own-app.mjs';
import { programVersion } from '../base/version.mjs';
import { readClusterFlags, usage } from './lib/cluster-flags.mjs';
import { optionsKeptByNpm } from './lib/command-line.js';
import { main } from './lib/command.js';

interface Subcommand {
  /** Its arguments, options and help. */
  readonly command: Command;
  /** Call after `command` has parsed. @returns the exit status */
  readonly run: () => Promise<number>;
}

/** `demote` is for our own use, and the launcher refuses it. */
const subcommands: Readonly<Record<keyof typeof commands | 'demote', () => Promise<Subcommand>>> = {
  start: async () => import('./commands/start.js'),
  status: async () => import('./commands/status.js'),
  diagnose: async () => import('./commands/diagnose.js'),
  url: async () => import('./commands/url.js'),
  psql: async () => import('./commands/psql.js'),
  logs: async () => import('./commands/logs.js'),
  targets: async () => import('./commands/targets.js'),
  init: async () => import('./commands/init.js'),
  provision: async () => import('./commands/provision.js'),
  plan: async () => import('./commands/plan.js'),
  deploy: async () => import('./commands/deploy.js'),
  switchover: async () => import('./commands/switchover.js'),
  maintain: async () => import('./commands/maintain.js'),
  verify: async () => import('./commands/verify.js'),
  reinit: async () => import('./commands/reinit.js'),
  drill: async () => import('./commands/drill.js'),
  backup: async () => import('./commands/backup.js'),
  backups: async () => import('./commands/backups.js'),
  restore: async () => import('./commands/restore.js'),
  import: async () => import('./commands/import.js'),
  dump: async () => import('./commands/dump.js'),
  follow: async () => import('./commands/follow.js'),
  promote: async () => import('./commands/promote.js'),
  'rotate-key': async () => import('./commands/rotate-key.js'),
  'rotate-password': async () => import('./commands/rotate-password.js'),
  'rotate-tls': async () => import('./commands/rotate-tls.js'),
  'update-postgres': async () => import('./commands/update-postgres.js'),
  recover: async () => import('./commands/recover.js'),
  adopt: async () => import('./commands/adopt.js'),
  destroy: async () => import('./commands/destroy.js'),
  demote: async () => import('./commands/demote.js'),
};

/** These are about a whole stack of the user's app, or choose their cluster by its stack. */
const findingNoCluster = ['plan', 'deploy', 'adopt', 'provision'];
const onlyStandalone = ['destroy', '--destroy', '--init'];

/** In the directory of an app, a command acts on that app's cluster, unless PGRAFT_PREFIX names another one. */
async function findClusterFor(command: string): Promise<void> {
  const app = enclosingApp(projectDirectory);
  // `init` writes a new app, also into a folder of another one
  if (command === 'init' || app === undefined) return;
  const { expectOwnCluster, expectStandalone, findCluster } = await import('./app/find-cluster.js');
  if (!hasOwnApp(projectDirectory)) expectOwnCluster(app);
  else if (onlyStandalone.includes(command)) expectStandalone(command);
  else if (!findingNoCluster.includes(command)) await findCluster();
}

const [name = '', ...args] = process.argv.slice(2);

if (name === '' || name.startsWith('-')) {
  // not commander's: the launcher reads these flags the same way before any package is installed
  const call = readClusterFlags(process.argv.slice(2));
  if (call.action === 'help') console.log(usage);
  else if (call.action === 'version') console.log(programVersion());
  else {
    await main(async () => {
      await findClusterFor(`--${call.action}`);
      return (await import('./commands/pgraft-cluster.js')).run(call);
    });
  }
} else {
  if (name !== 'demote') expectCommand(name);
  const { command, run } = await subcommands[name]();
  const findAndRun = async () => {
    await findClusterFor(name);
    return run();
  };
  await new Command('pgraft-cluster')
    .enablePositionalOptions()
    .addCommand(command.action(async () => main(findAndRun)))
    .parseAsync([name, ...optionsKeptByNpm(command), ...args], { from: 'user' });
}
