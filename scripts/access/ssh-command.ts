/** The arguments of our ssh commands, and what their failures mean. */
import { destinationOf, machineName, type Machine } from '../../cluster/hosts.js';
import { sshSetupFor, type SshSetup } from '../../cluster/ssh-options.js';

type Target = Pick<Machine, 'id' | 'ssh'>;

export interface LoginSetup extends Pick<SshSetup, 'configuration'> {
  /** All of ssh's, with the destination. */
  readonly arguments: readonly string[];
  /** Milliseconds. ssh itself gives up a connection, but not a login or a proxy that hangs. */
  readonly deadline: number;
}

/** The user's configuration chooses the way, the keys and the timeouts. */
export function loginSetupFor(machine: Target): LoginSetup {
  const { options, connectSeconds, configuration } = sshSetupFor(machine);
  const args = [...options, '-T', '-a', '-x', '-o', 'LogLevel=INFO', ...destinationOf(machine)];
  return { arguments: args, deadline: (connectSeconds + 15) * 1000, configuration };
}

/** The command with which the user logs in. */
export function loginCommand(machine: Target): string {
  return ['ssh', ...destinationOf(machine).filter((word) => word !== '--')].join(' ');
}

/** Whether sshd has closed the connection before the login, as it does under a crowd of them. */
export function isCrowded(problem: string): boolean {
  return /(kex|ssh)_exchange_identification: (read: )?Connection (closed|reset)/.test(problem);
}

/** @param printed the errors of an ssh that did not log in, on one line @returns cause and fix */
export function sshProblem(machine: Target, printed: string): string {
  const [name, login] = [machineName(machine), loginCommand(machine)];
  // banners and warnings come first
  const lines = printed.split(/\s*;\s+/);
  const cause = (lines.findLast((line) => line.startsWith('ssh: ')) ?? lines.at(-1) ?? '').replace(/^ssh: |\.$/g, '');
  if (/ssh: (command )?not found/.test(printed))
    return `this computer lacks the program ssh, which is needed to reach ${name}; install OpenSSH's client`;
  if (/IDENTIFICATION HAS CHANGED|Host key for \S+ has changed/.test(printed)) {
    return `${name} has another host key than the one in your known_hosts; find out why, then see: ${login}`;
  }
  if (printed.includes('Host key verification failed')) {
    return `${name} has a host key that is not in your known_hosts; check and accept it once with: ${login}`;
  }
  if (/Permission denied \(|Too many authentication failures/.test(printed)) {
    return `${name} refuses your SSH key: ${cause}; "${login}" must log in without a question: see ssh-add and ssh-copy-id`;
  }
  const slow = /banner exchange|login took longer/.test(printed)
    ? '. If the connection is only slow, raise ConnectTimeout in your SSH configuration'
    : '';
  return `${name} does not answer: ${cause}; see whether it runs, and try: ${login}${slow}`;
}

/** What a machine finds when it connects to a port. */
export type Reach =
  | { readonly kind: 'open' | 'refused' | 'silent' }
  /** A router or a firewall has answered in its place. */
  | { readonly kind: 'rejected'; readonly cause: string }
  /** The attempt was not made. */
  | { readonly kind: 'unknown'; readonly cause: string };

/** @param printed by `ssh -W` at LogLevel DEBUG2 @returns undefined while it has not come to a result */
export function reachOf(printed: string): Reach | undefined {
  if (/channel \d+: open confirm/.test(printed)) return { kind: 'open' };
  const [, reason, detail = ''] = /channel \d+: open failed: ([^:\r\n]+)(?:: ([^\r\n]*))?\r?\n/.exec(printed) ?? [];
  if (reason === undefined) return undefined;
  if (reason !== 'connect failed') return { kind: 'unknown', cause: 'its sshd forwards no ports (AllowTcpForwarding)' };
  return detail === 'Connection refused' ? { kind: 'refused' } : { kind: 'rejected', cause: detail };
}
