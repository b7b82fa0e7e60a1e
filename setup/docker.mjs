/**
 * The Docker engine and the base image. A running engine is used as it is. Only root on Debian or Ubuntu installs or
 * starts one.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { startDaemon, untilReady } from './daemon.mjs';
import { SetupError } from '../base/setup-error.mjs';
import { aptInstall, mayInstall } from './apt.mjs';
import { baseImage, permissionFix, versionFix } from '../base/docker.mjs';
import { attempt, run, tail, which } from '../base/subprocess.mjs';

const readySeconds = 60;

/** @param {string} root @param {(line: string) => void} note */
export async function ensureEngine(root, note) {
  const first = await engineVersion();
  if (first.version !== undefined) return `engine ${first.version} is running`;
  await refuseUnlessOurs(first.problem);
  await installEngine(note);
  // installing may have started it
  const installed = await engineVersion();
  if (installed.version !== undefined) return `engine ${installed.version} installed`;
  return startEngine(root, note);
}

/**
 * Install what is missing of the engine and its command.
 *
 * @param {(line: string) => void} note
 * @param {{ install: (packages: readonly string[]) => Promise<void>, find: (program: string) => string | undefined }} machine
 */
export async function installEngine(note, { install, find } = { install: aptInstall, find: which }) {
  const isMissing = (/** @type {string} */ program) => find(program) === undefined;
  if (isMissing('dockerd') || isMissing('docker')) {
    note('installing docker.io and iptables with apt');
    // without ca-certificates, which docker.io only recommends, no image can be pulled
    await install(['docker.io', 'iptables', 'ca-certificates']);
  }
  // a package of its own from Debian 13 on; older releases have no such package
  if (isMissing('docker')) await install(['docker-cli']);
}

/** @type {import('./daemon.mjs').AskVersion} */
async function engineVersion() {
  if (which('docker') === undefined) return { problem: 'the docker command is not on the PATH' };
  const question = ['version', '--format', '{{.Server.Version}} {{json .Server.Components}}'];
  const answer = await attempt('docker', question, { seconds: 15 });
  if (answer.code === 0) return { version: versionIn(answer.stdout) };
  return { problem: answer.timedOut ? 'the Docker engine did not answer within 15 s' : tail(answer.stderr) };
}

/**
 * @param {string} answer the version, then the engine's parts as JSON
 * @throws {SetupError} for Podman, which answers the docker command, too
 */
export function versionIn(answer) {
  const [version = ''] = answer.trim().split(' ');
  if (!/"Name":\s*"Podman/.test(answer)) return version;
  throw new SetupError(
    `the docker command talks to Podman ${version}, whose networks Terraform's Docker provider does not know`,
    'install Docker, or choose its engine with DOCKER_HOST or `docker context use`',
  );
}

/**
 * Throw if starting a local engine would not help, or if setup may not start one.
 *
 * @param {string} problem
 */
async function refuseUnlessOurs(problem) {
  const { DOCKER_HOST: host } = process.env;
  const fix = describeFix(problem, { host, context: await currentContext(), mayInstall: mayInstall() });
  if (fix !== undefined) throw new SetupError(problem, fix);
}

/** The current docker context (DOCKER_CONTEXT or `docker context use`). `default` is the local engine. */
async function currentContext() {
  if (which('docker') === undefined) return 'default';
  // without a name it is the current one
  const answer = await attempt('docker', ['context', 'inspect', '--format', '{{.Name}}'], { seconds: 15 });
  // A context that does not exist is not the local engine either.
  return answer.code === 0 ? answer.stdout.trim() : (process.env['DOCKER_CONTEXT'] ?? 'default');
}

/**
 * What the user has to do, or undefined when setup can do it.
 *
 * @param {string} problem
 * @param {{ host: string | undefined, context: string, mayInstall: boolean }} machine
 */
export function describeFix(problem, { host, context, mayInstall }) {
  const fix = permissionFix(problem) ?? versionFix(problem);
  if (fix !== undefined) return fix;
  if (host) return `start the engine that DOCKER_HOST (${host}) names, or unset DOCKER_HOST`;
  if (context !== 'default') {
    return `start the engine of the docker context ${context}, or unset DOCKER_CONTEXT and run \`docker context use default\``;
  }
  if (/did not answer/.test(problem)) return 'see the log of the Docker engine, restart it, then run this again';
  if (!mayInstall) {
    return 'start Docker (Docker Desktop, or `sudo systemctl start docker`); setup starts it itself only as root on Debian or Ubuntu';
  }
  return undefined;
}

/** @param {string} root @param {(line: string) => void} note */
async function startEngine(root, note) {
  if (existsSync('/run/systemd/system') && which('systemctl') !== undefined) {
    note('starting the Docker service');
    await attempt('systemctl', ['start', 'docker'], { seconds: readySeconds });
    const version = await untilReady(engineVersion, readySeconds, 'journalctl -u docker', () => undefined);
    return `engine ${version} started as a service`;
  }
  note('starting dockerd in the background');
  const version = await startDaemon({ directory: join(root, '.pgraft'), ask: engineVersion, seconds: readySeconds });
  return `engine ${version} started, log in .pgraft/dockerd.log`;
}

const release = 'trixie';
const pullSeconds = 180;

/**
 * Pull the base image, or build it from Debian's packages if Docker Hub is unreachable.
 *
 * @param {(line: string) => void} note
 */
export async function ensureBaseImage(note) {
  const present = await attempt('docker', ['image', 'inspect', '--format', '{{.Id}}', baseImage], { seconds: 15 });
  if (present.code === 0) return `${baseImage} is present`;
  // Unknown is not absent: what follows would replace the image.
  if (!/no such image/i.test(present.stderr)) {
    throw new SetupError(
      `the Docker engine did not say whether it has ${baseImage}: ${present.timedOut ? 'no answer within 15 s' : tail(present.stderr)}`,
      'see that it answers (`docker images`), then run this again',
    );
  }
  note(`pulling ${baseImage}`);
  const pull = await attempt('docker', ['pull', '--quiet', baseImage], { seconds: pullSeconds });
  if (pull.code === 0) return `${baseImage} pulled`;
  const why = pull.timedOut ? `no answer within ${pullSeconds} s` : tail(pull.stderr).split('\n').at(-1);
  if (!mayInstall()) {
    throw new SetupError(
      `${baseImage} cannot be pulled: ${why}`,
      `give this machine a way to Docker Hub, or load that image with \`docker load\`; setup makes it itself only as root on Debian or Ubuntu`,
    );
  }
  note(`cannot be pulled (${why}); making it from Debian packages`);
  if (which('mmdebstrap') === undefined) await aptInstall(['mmdebstrap', 'debian-archive-keyring']);
  const make = `set -o pipefail; mmdebstrap --quiet --variant=minbase --include=ca-certificates ${release} - | docker import --change 'CMD ["bash"]' - ${baseImage}`;
  await run('bash', ['-c', make], {
    seconds: 600,
    fix: 'see that the Debian mirror of this machine works (`apt-get update`), then run this again',
  });
  return `${baseImage} made with mmdebstrap`;
}
