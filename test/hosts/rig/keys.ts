/** The SSH keys of a rig, and the configuration on both sides. Nothing of the real user's ~/.ssh is read. */
import { appendFileSync, copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mustRun } from '../../support/shell.js';

/** As boot.sh mounts the host's directory. */
const serverConfiguration = `
HostKey /run/host/host_key
AuthorizedKeysFile /run/host/authorized_keys
StrictModes no
PasswordAuthentication no
KbdInteractiveAuthentication no
SetEnv PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
`;

/** @returns a directory with an `ssh` that takes the rig's configuration for the user's own */
export async function equipOperator(rig: string): Promise<string> {
  const [programs, configuration] = [join(rig, 'bin'), join(rig, 'ssh_config')];
  await generateKey(join(rig, 'key'));
  const lines = [
    `IdentityFile "${join(rig, 'key')}"`,
    'IdentitiesOnly yes',
    'IdentityAgent none',
    `UserKnownHostsFile "${join(rig, 'known_hosts')}"`,
    'GlobalKnownHostsFile /dev/null',
  ];
  writeFileSync(configuration, `${lines.join('\n')}\n`);
  const real = (await mustRun('sh', ['-c', 'command -v ssh'])).stdout.trim();
  mkdirSync(programs);
  writeFileSync(join(programs, 'ssh'), `#!/bin/sh\nexec '${real}' -F '${configuration}' "$@"\n`, { mode: 0o755 });
  return programs;
}

/** The host admits the operator, and the operator knows its key. */
export async function equipHost(rig: string, host: string, address: string): Promise<void> {
  await generateKey(join(host, 'host_key'));
  writeFileSync(join(host, 'sshd_config'), serverConfiguration);
  copyFileSync(join(rig, 'key.pub'), join(host, 'authorized_keys'));
  appendFileSync(join(rig, 'known_hosts'), `${address} ${readFileSync(join(host, 'host_key.pub'), 'utf8')}`);
}

async function generateKey(file: string): Promise<void> {
  await mustRun('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', '', '-f', file]);
}
