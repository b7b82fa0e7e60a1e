/** The command line. Only the module of the command that runs is loaded. */
import { expectCommand, type commands } from '../base/commands.mjs';
import { readClusterFlags, usage } from './lib/cluster-flags.mjs';

const modules = {
  start: async () => import('./start.js'),
  status: async () => import('./status.js'),
  url: async () => import('./url.js'),
  psql: async () => import('./psql.js'),
  logs: async () => import('./logs.js'),
  plan: async () => import('./plan.js'),
  switchover: async () => import('./switchover.js'),
  maintain: async () => import('./maintain.js'),
  verify: async () => import('./verify.js'),
  drill: async () => import('./drill.js'),
  backup: async () => import('./backup.js'),
  backups: async () => import('./backups.js'),
  restore: async () => import('./restore.js'),
  'rotate-key': async () => import('./rotate-key.js'),
  'update-postgres': async () => import('./update-postgres.js'),
  recover: async () => import('./recover.js'),
  adopt: async () => import('./adopt.js'),
  destroy: async () => import('./destroy.js'),
  stacks: async () => import('./stacks.js'),
} satisfies Record<keyof typeof commands | 'stacks', unknown>;

const [name = ''] = process.argv.slice(2);
if (name === '' || name.startsWith('-')) {
  const call = readClusterFlags(process.argv.slice(2));
  if (call.action === 'help') console.log(usage);
  else await (await import('./pgraft-cluster.js')).run(call);
} else {
  if (name !== 'stacks') expectCommand(name);
  process.argv.splice(2, 1);
  await modules[name]();
}
