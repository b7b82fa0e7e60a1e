/** Reads and changes a cluster's firewall rules on a machine of `hosts`, through the program machine/pgraft-ports. */
import { join } from 'node:path';
import { commandName } from '../../base/commands.mjs';
import { programDirectory } from '../../base/directories.mjs';
import type { Admission } from '../../cluster/firewall.js';
import { caught, UserError } from '../lib/errors.js';
import { singleQuoted } from '../lib/single-quoted.js';
import { listsFormerTable } from '../migrations/listed-former-table.js';
import { UnreachableError } from './docker-errors.js';
import type { Engine } from './engine.js';
import { admissionIn, rulesText } from './firewall-rules.js';

export type FirewallState =
  /** The program is not installed. A fact is undefined if it could not be found out. */
  | {
      readonly kind: 'absent';
      readonly hasFormerTable: boolean | undefined;
      readonly lacksDockerRules: boolean | undefined;
    }
  /** `problem` names the machine, the cause and the fix. */
  | { readonly kind: 'unknown'; readonly problem: string }
  | {
      readonly kind: 'installed';
      /** What the machine has stored for the cluster; undefined if it has nothing that can be read. */
      readonly admission: Admission | undefined;
      /** The kernel has exactly the rules of `admission`. */
      readonly isInForce: boolean;
      /** The process runs that restores the rules after a flush. */
      readonly isWatched: boolean;
      readonly hasFormerTable: boolean;
      /** Undefined without proof either way, as when Docker is stopped or is configured to write no rules. */
      readonly lacksDockerRules: boolean | undefined;
    };

const program = '/usr/local/sbin/pgraft-ports';

/** To be enabled and started once the files are there. A restart leaves Docker and the rules alone. */
export const firewallUnits = ['pgraft-ports.service'] as const;

/** What a machine needs besides the package nftables. `source` is an absolute path, and root owns each `target`. */
export const firewallFiles = [
  { name: 'pgraft-ports', target: program, mode: '755' },
  ...firewallUnits.map((name) => ({ name, target: `/etc/systemd/system/${name}`, mode: '644' })),
  // sudo obeys the last rule that matches, and reads its files in alphabetical order
  { name: 'sudoers', target: '/etc/sudoers.d/zz-pgraft-ports', mode: '440' },
].map(({ name, ...file }) => ({ source: join(programDirectory, 'machine', name), ...file }));

/** Takes one round trip. A machine that does not answer is `unknown`. */
export async function readFirewall(engine: Engine, prefix: string): Promise<FirewallState> {
  const ifAbsent = 'PATH=$PATH:/usr/sbin:/sbin; nft list tables </dev/null 2>/dev/null && echo listed';
  const printed = await engine.shell(call('show', prefix, { ifAbsent })).catch(caught(UnreachableError));
  if (typeof printed !== 'string') return { kind: 'unknown', problem: printed.message };
  const has = (line: string) => hasLine(printed, line);
  const hasFormerTable = listsFormerTable(printed);
  if (has('absent'))
    return { kind: 'absent', hasFormerTable: has('listed') ? hasFormerTable : undefined, lacksDockerRules: undefined };
  if (!has('status=0')) return { kind: 'unknown', problem: failure(engine, 'read', printed) };
  return shownState(printed);
}

/** @param printed by `pgraft-ports show` */
export function shownState(printed: string): Extract<FirewallState, { kind: 'installed' }> {
  const has = (line: string) => hasLine(printed, line);
  const hasFormerTable = listsFormerTable(printed);
  const stored = [...printed.matchAll(/^stored=(.*)$/gm)].map(([, line]) => line).join('\n');
  const admission = admissionIn(stored);
  return {
    kind: 'installed',
    admission,
    // a file that somebody has edited no longer does what its first line says
    isInForce: has('in-force=yes') && admission !== undefined && stored === rulesText(admission),
    isWatched: has('watched=yes'),
    hasFormerTable,
    lacksDockerRules: has('docker-rules=gone') || (has('docker-rules=present') ? false : undefined),
  };
}

/** Replaces the cluster's rules in one step, and stores them. @throws UserError, also if the program is not installed */
export async function setRules(engine: Engine, prefix: string, admission: Admission): Promise<void> {
  const ports = [...admission.clientPorts, ...admission.machinePorts];
  const spareSsh = `case ' ${ports.join(' ')} ' in *" \${SSH_CONNECTION##* } "*) echo "ssh=\${SSH_CONNECTION##* }"; exit ;; esac`;
  const printed = await engine.shell(`${spareSsh}\n${call('set', prefix, { input: rulesText(admission) })}`);
  const sshPort = /^ssh=(\d+)$/m.exec(printed)?.[1];
  if (sshPort !== undefined) {
    throw new UserError(
      `the firewall of ${engine.name} was not changed: SSH listens on port ${sshPort} there, which the rules would close; give the cluster other ports`,
    );
  }
  if (hasLine(printed, 'absent'))
    throw new UserError(`${engine.name} lacks the firewall's program; install it with: ${commandName('provision')}`);
  if (!hasLine(printed, 'status=0')) throw new UserError(failure(engine, 'set', printed));
}

/** Succeeds also if the machine has no rules of the cluster, or lacks the program. @throws UserError */
export async function removeRules(engine: Engine, prefix: string): Promise<void> {
  const printed = await engine.shell(call('remove', prefix));
  if (!hasLine(printed, 'absent') && !hasLine(printed, 'status=0'))
    throw new UserError(failure(engine, 'removed', printed));
}

/** The addresses from which the machine connects to those of `targets` that are not its own; empty if it lacks the program `ip`. */
export async function sourcesTowards(engine: Engine, targets: readonly string[]): Promise<string[]> {
  const routes = targets.map((target) => `ip route get ${singleQuoted(target)} 2>/dev/null; `).join('');
  const text = await engine.shell(`PATH=$PATH:/usr/sbin:/sbin; ${routes}true`);
  return [...new Set([...text.matchAll(/^[\d.]+ .* src ([\d.]+)/gm)].map(([, address = '']) => address))];
}

/** A script that prints `absent`, or the program's output and status. sudo may report each refused call to an administrator. */
function call(verb: string, prefix: string, { input = '', ifAbsent = '' } = {}): string {
  return `if [ -e ${program} ]; then
      if [ "$(id -u)" = 0 ]; then set --; else set -- env LC_ALL=C sudo -n; fi
      printf '%s\\n' ${singleQuoted(input)} | "$@" ${program} ${verb} ${singleQuoted(prefix)} 2>&1; echo "status=$?"
    else echo absent; ${ifAbsent}
    fi; true`;
}

function hasLine(text: string, line: string): boolean {
  return text.split('\n').includes(line);
}

function failure({ name }: Engine, what: string, printed: string): string {
  // nft underlines a mistake
  const lines = printed.split('\n').filter((line) => !/^(status=\d+|[\s^~]*)$/.test(line));
  const cause = lines.map((line) => line.trim()).join('; ') || `${program} has failed without a message`;
  const provision = commandName('provision');
  const fix = /password is required|authentication is required|not allowed|sudoers|afraid|sudo.?: No such/i.test(cause)
    ? `the SSH user must be in the group docker, which may run ${program} with sudo; set that up with: ${provision}`
    : `remove that cause, or install the firewall again with: ${provision}`;
  return `the firewall's rules on ${name} cannot be ${what} (${cause}); ${fix}`;
}
