/** Runs scripts of bash as root on a machine of `hosts`, which need not have Docker. */
import { machineName, type Machine } from '../../cluster/hosts.js';
import { UserError } from '../lib/errors.js';
import { singleQuoted } from '../lib/single-quoted.js';
import { UnreachableError } from './docker-errors.js';
import { tunnelTo } from './ssh-tunnel.js';

const lock = '/run/pgraft-provision.lock';
const log = '/var/log/pgraft-provision.log';
/** It has a file for each piece of work that was begun and not ended, and that the next run could not recognize otherwise. */
export const pendingDirectory = '/var/lib/pgraft-provision';
/** Milliseconds. A copy of Docker's data takes hours, and ssh itself notices a dead machine. */
const deadline = 86_400_000;
const errorLines = 6;
const waiting = 'waiting for an earlier run that still works on the machine';

type Progress = (line: string) => void;

/** For the POSIX shell. bash reads the whole block before it runs it, so a lost connection cannot cut it short. */
function asRoot(script: string): string {
  const whole = `{\nexport PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C; umask 022; cd /\n${script}\n} </dev/null\n`;
  return `if [ "$(id -u)" = 0 ]; then set --; else set -- sudo -n; fi
    printf %s ${singleQuoted(whole)} | "$@" bash -s`;
}

/**
 * Waits until no changeAsRoot() is under way on the machine.
 *
 * @param asUser for the POSIX shell of the SSH user. It runs first, and may exit
 * @returns the output of both scripts
 * @throws UnreachableError
 */
export async function readAsRoot(
  machine: Machine,
  asUser: string,
  script: string,
  progress: Progress,
): Promise<string> {
  const patient = `[ ! -e ${lock} ] || flock --shared --nonblock ${lock} true || { echo '${waiting}'; flock --shared ${lock} true; }`;
  const onLine = (line: string) => {
    if (line === waiting) progress(`${machineName(machine)}: ${line}`);
  };
  const whole = `{\n${asUser}\n} </dev/null\n${asRoot(`${patient}\n${script}\ntrue`)}`;
  const { ok, stdout, problem } = await tunnelTo(machine).shell(whole, deadline, onLine);
  if (!ok) throw new UnreachableError(`${machineName(machine)} cannot be examined: ${problem}`);
  return stdout;
}

/**
 * Runs `script` with `set -euo pipefail`, and after any other of this function on the machine. It goes on when the
 * connection ends, because apt must not die of a broken pipe.
 *
 * @throws UserError with its last lines
 */
export async function changeAsRoot(
  machine: Machine,
  { title, script }: { readonly title: string; readonly script: string },
  progress: Progress,
): Promise<void> {
  const locked = `set -o pipefail; trap '' HUP
    (
      set -eu
      exec 9>${lock}
      flock --nonblock 9 || { echo '${waiting}'; flock 9; }
      echo "$(date --utc +%FT%TZ)" ${singleQuoted(title)} >>${log} || true
      ${script}
    ) 2>&1 | { tee -p --append ${log} || true; }`;
  const { ok, stdout, problem } = await tunnelTo(machine).shell(asRoot(locked), deadline, progress);
  if (ok) return;
  const lines = stdout.split(/[\r\n]+/).filter((line) => line.trim() !== '');
  // ssh's own failure has the status 255
  const cause = [...lines.slice(-errorLines), ...(/^ssh ended with status (?!255)/.test(problem) ? [] : [problem])];
  throw new UserError(
    `${machineName(machine)}: the step "${title}" has failed: ${cause.join('; ') || problem}; the machine has its output in ${log}`,
  );
}
