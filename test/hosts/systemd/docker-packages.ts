/** What a test machine needs beyond the guide: Debian's newest Docker, and a base image that can reach Debian. */
import { baseImage } from '../../../base/docker.mjs';
import { mustRun } from '../../support/shell.js';
import type { Rig } from '../rig.js';
import { proxySetting } from './debian-proxy.js';
import type { Machine } from './machine.js';

/** The index of a testing release expires within a week, and a package cache may hold an older one. It is still signed. */
const testing = 'deb [check-valid-until=no] http://deb.debian.org/debian forky main';

const preferences = `Package: docker.io docker-cli docker-buildx containerd runc tini tini-static
Pin: release n=forky
Pin-Priority: 990

Package: *
Pin: release n=forky
Pin-Priority: 50
`;

/** From now on apt takes Docker, and nothing else, from Debian's testing release. */
export async function offerNewestDocker(machine: Machine): Promise<void> {
  const script = `echo '${testing}' >/etc/apt/sources.list.d/testing.list; cat >/etc/apt/preferences.d/docker`;
  await machine.run(script, preferences);
}

/** Before Docker is installed. */
export async function chooseContainerdStore(machine: Machine): Promise<void> {
  const settings = JSON.stringify({ features: { 'containerd-snapshotter': true } });
  await machine.run('mkdir /etc/docker; cat >/etc/docker/daemon.json', settings);
}

/** The machine cannot pull the base image, so it gets that of this machine's engine. @param others that it need not build */
export async function provideImages(rig: Rig, machine: Machine, others: readonly string[]): Promise<void> {
  const load = rig.asOperator(['ssh', machine.ssh, 'docker', 'load']);
  await mustRun('bash', ['-o', 'pipefail', '-c', 'docker save $0 | "$@"', [baseImage, ...others].join(' '), ...load]);
  const dockerfile = `FROM ${baseImage}\nRUN echo '${proxySetting}' >/etc/apt/apt.conf.d/proxy\n`;
  await machine.run(`docker build --quiet --tag ${baseImage} -`, dockerfile);
}

export async function dockerVersion(machine: Machine): Promise<string> {
  return machine.run('docker version --format {{.Server.Version}}');
}
