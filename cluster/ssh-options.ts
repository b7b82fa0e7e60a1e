/** The options of every ssh to a machine, the provider's too. They follow the user's own SSH configuration. */
import { spawnSync } from 'node:child_process';
import { destinationOf, type Machine } from './hosts.js';

/** Seconds. A dead machine fails that soon, unless the user's configuration allows more. */
const defaults = { connect: 5, silence: 6 };
/** Probes stay this frequent: a machine that has rebooted answers the next one with a reset. */
const probeSeconds = 2;
/** Debian's ssh sets this ServerAliveInterval by itself in batch mode. */
const intervalOfBatchMode = 300;

export interface SshSetup {
  readonly options: readonly string[];
  readonly connectSeconds: number;
  /** All that ssh has configured for the machine. */
  readonly configuration: string;
}

/** It asks no machine. Where ssh cannot tell, the defaults apply, and the login names the problem. */
export function sshSetupFor(machine: Pick<Machine, 'ssh'>): SshSetup {
  const { status, stdout } = spawnSync('ssh', ['-G', ...destinationOf(machine)], { encoding: 'utf8', timeout: 10_000 });
  const configuration = status === 0 ? stdout : '';
  const number = (name: string) => Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(configuration)?.[1] ?? 0);
  const connectSeconds = number('connecttimeout') || defaults.connect;
  const interval = number('serveraliveinterval');
  const isImplied = interval === intervalOfBatchMode && /^batchmode yes$/m.test(configuration);
  const silence = (isImplied ? 0 : interval * number('serveralivecountmax')) || defaults.silence;
  const options = [
    'BatchMode=yes',
    `ConnectTimeout=${connectSeconds}`,
    `ServerAliveInterval=${probeSeconds}`,
    `ServerAliveCountMax=${Math.ceil(silence / probeSeconds)}`,
    // what the user has set up for their own sessions
    ...['ClearAllForwardings=yes', 'RemoteCommand=none', 'PermitLocalCommand=no'],
  ];
  return { options: options.flatMap((option) => ['-o', option]), connectSeconds, configuration };
}
