/** Reboots a machine of `hosts` over SSH. */
import { UnreachableError } from '../../access/docker-errors.js';
import type { Engine } from '../../access/engine.js';
import { readBoot, readLogin } from '../../access/machine-facts.js';
import { trySignals, type Signals } from '../../access/signals.js';
import { loginCommand } from '../../access/ssh-command.js';
import { caught, UserError } from '../../lib/errors.js';
import { found, notYet, waitUntil, type WaitOptions } from '../../lib/wait.js';
import { disabledDocker } from './machine-faults.js';

const withSystemPrograms = 'PATH=$PATH:/usr/sbin:/sbin';

/** sudo also lists a command that needs a password, once any other needs none. */
const askForRight = `${withSystemPrograms}
  echo "user=$(id -un)"
  if [ "$(id -u)" = 0 ]; then command -v reboot
  else sudo -n -l reboot && sudo -n -l | grep -Eq '\\((root|ALL)[^)]*\\).*NOPASSWD:(.*[,:])? (ALL|[^ ]*/reboot)( "")?(,|$)|!authenticate'
  fi </dev/null >/dev/null 2>&1 && echo may; true`;

const askForReboot = `${withSystemPrograms}
  if [ "$(id -u)" = 0 ]; then reboot; else sudo -n reboot; fi </dev/null 2>&1; echo "status=$?"`;

const askForShutdown = `[ -e /run/systemd/shutdown/scheduled ] || [ "$(systemctl is-system-running 2>&1 </dev/null)" = stopping ] &&
  echo pending; true`;

/** From this status on, a signal has ended the command, as a shutdown does. */
const bySignal = 129;

/** Changes nothing. @throws UserError naming each machine that could not be rebooted, or would not come back */
export async function expectRebootable(engines: readonly Engine[]): Promise<void> {
  const obstacles = (await Promise.all(engines.map(obstaclesOn))).flat();
  if (obstacles.length > 0) throw new UserError(`nothing was changed: ${obstacles.join('\n       ')}`);
}

async function obstaclesOn(engine: Engine): Promise<string[]> {
  const { machine, name } = engine;
  if (machine === undefined) return ['--reboot needs hosts: here all servers share one machine; leave it out'];
  const [right, login] = await Promise.all([engine.shell(askForRight), readLogin(engine)]);
  const user = /^user=([\w.-]+)$/m.exec(right)?.[1] ?? '<user>';
  const rule = `give that user the line "${user} ALL=(root) NOPASSWD: /usr/sbin/reboot" in /etc/sudoers.d`;
  return [
    ...(/^may$/m.test(right)
      ? []
      : [`"${loginCommand(machine)}" is not allowed to reboot ${name} without a password; ${rule}`]),
    ...(login.boot === '' ? [`${name} has no /proc/sys/kernel/random/boot_id, so a reboot cannot be detected`] : []),
    ...(login.isDockerDisabled ? [disabledDocker(machine)] : []),
  ];
}

/** A command that orders a reboot returns before it, and the next machine would be down at the same time. @throws UserError */
export async function expectNoShutdown(engine: Engine): Promise<void> {
  if (engine.machine === undefined || !/^pending$/m.test(await engine.shell(askForShutdown))) return;
  throw new UserError(
    `${engine.name} is about to shut down, so no further server was touched; your command after -- seems to have ordered a reboot, which maintain cannot wait for. When the machine is back, leave the reboot out of your command, and use --reboot, so that maintain reboots each machine itself and waits for it`,
  );
}

/** A new kernel may forbid signals. Tests them with the image of `container`, which need not run. @throws UnreachableError */
export async function signalsAfterReboot(engine: Engine, container: string): Promise<Signals> {
  const [server] = await engine.containers({ name: [`^/?${container}$`] });
  if (server === undefined) return { kind: 'unknown', problem: `${container} is missing` };
  return trySignals(engine, server.image);
}

/** Returns when the machine answers with another boot: `reboot` ends while the old one still does. @throws UserError */
export async function reboot(engine: Engine, wait: WaitOptions): Promise<void> {
  const bootOtherThan = (old?: string) => async () => {
    const boot = await readBoot(engine).catch(caught(UnreachableError));
    if (typeof boot !== 'string') return notYet(boot.message);
    return boot === old || boot === '' ? notYet('it has not gone down yet') : found(boot);
  };
  const before = await waitUntil(`${engine.name} to answer`, bootOtherThan(), wait);
  // the shutdown may cut the answer off
  const answer = await engine.shell(askForReboot).catch(caught(UnreachableError));
  const [, printed = '', status = '0'] = (typeof answer === 'string' && /^([^]*)status=(\d+)$/m.exec(answer)) || [];
  if (Number(status) > 0 && Number(status) < bySignal)
    throw new UserError(`${engine.name} refuses to reboot: ${printed.trim() || `status ${status}`}`);
  await waitUntil(`${engine.name} to boot`, bootOtherThan(before), wait);
}
