/** What each command does in each mode of a cluster. Pure. */
import { commandName, type commands } from '../../../base/commands.mjs';
import type { Mode, ModeReading } from '../../access/mode.js';
import { creatingCommand } from '../../lib/own-stack.js';
import { afterDemotion, afterFence, fenceMeaning } from '../../status/standby.js';

/** A flag has rules of its own if it needs another cluster than the other forms of its command. */
export type Command =
  keyof typeof commands | 'backup --new-s3-keys' | 'restore --database' | 'promote --unfence' | 'demote';

/** A command that runs still makes its own checks. A refusal continues the sentence that names the mode. */
type Rule = 'run' | { readonly refusal: string };

type Rules = Readonly<Record<Mode, Rule>>;

const always: Rules = {
  absent: 'run',
  forming: 'run',
  restoring: 'run',
  serving: 'run',
  following: 'run',
  promoting: 'run',
  demoted: 'run',
  upgrading: 'run',
  unknown: 'run',
};

const withCluster: Rules = { ...always, absent: { refusal: '' } };

/** A first deploy may have formed the cluster before it failed, so these run while it is forming or restoring. */
function withPrimary(purpose: string): Rules {
  const rule = { refusal: `so it has no primary ${purpose}` };
  return { ...withCluster, following: rule, promoting: rule, demoted: rule, upgrading: rule };
}

const noRecovery = { refusal: 'and a recovery must not make it accept writes' };
const noFence = { refusal: 'so it is not fenced' };
const noMembers = { refusal: 'so it has no Raft group whose members could be put into a Terraform state' };

export const commandModes: Readonly<Record<Command, Rules>> = {
  // it starts the servers that `promote` and `follow` need, whatever its steps do afterwards
  start: always,
  status: always,
  diagnose: always,
  url: always,
  psql: always,
  logs: always,
  targets: always,
  init: always,
  // it enters as `maintain` where it stops a server
  provision: always,
  plan: always,
  deploy: always,
  switchover: withPrimary('to switch over from'),
  maintain: { ...withPrimary('that serves while a server is out of service'), following: 'run' },
  verify: { ...withPrimary('to compare the servers with'), following: 'run' },
  reinit: withPrimary('to copy the data from'),
  drill: withPrimary('whose failover could be rehearsed'),
  backup: withPrimary('to make or check backups'),
  'backup --new-s3-keys': { ...withPrimary('to make or check backups'), following: 'run' },
  backups: always,
  restore: always,
  'restore --database': withPrimary('to take the database'),
  import: withPrimary('to take the database'),
  dump: withPrimary('to read the database from'),
  follow: withCluster,
  // a cluster that serves may have a promotion to finish
  promote: { ...withCluster, demoted: { refusal: 'so there is nothing to promote' } },
  'promote --unfence': { ...withCluster, following: noFence, promoting: noFence },
  'rotate-key': withPrimary('and no Raft group whose key could be changed'),
  'rotate-password': withPrimary('to take a new password'),
  'rotate-tls': withCluster,
  'update-postgres': always,
  // a promotion whose first server is lost needs it
  recover: { ...withCluster, following: noRecovery, demoted: noRecovery },
  adopt: { ...withCluster, following: noMembers, demoted: noMembers },
  destroy: always,
  // it answers each request of `promote` by itself
  demote: always,
};

/** Why `command` does not run now, with a command that does; undefined if it runs. */
export function refusalOf(command: Command, prefix: string, reading: ModeReading): string | undefined {
  const rule = commandModes[command][reading.mode];
  if (rule === 'run' || reading.isHalfway) return undefined;
  if (reading.mode === 'absent') return `there is no cluster ${prefix}; ${creatingCommand(prefix)} makes one`;
  const [state, advice] = wordsFor(reading);
  return `nothing was changed: cluster ${prefix} is ${state}, ${rule.refusal}; ${advice}`;
}

function wordsFor({ mode, site }: ModeReading): [state: string, advice: string] {
  const status = `${commandName('status')} shows its servers`;
  if (mode === 'following')
    return [
      `a standby of cluster ${site.following?.source ?? ''}`,
      `${status}, and only ${commandName('promote')} makes it accept writes`,
    ];
  if (mode === 'promoting') return ['being promoted', `if no promotion is running, run ${commandName('promote')}`];
  if (site.fenced !== undefined) return [`fenced (${fenceMeaning})`, afterFence];
  if (mode === 'demoted') return [`demoted in favour of cluster ${site.demotion?.target ?? ''}`, afterDemotion];
  if (mode === 'upgrading')
    return [
      'in a major upgrade of PostgreSQL',
      `if no deploy is running, ${commandName('start')} finishes or undoes that`,
    ];
  return [mode, status];
}
