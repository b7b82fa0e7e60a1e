import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { sshSetupFor } from '../../../cluster/ssh-options.js';
import { newHome } from '../scripts/operations/tls/world.js';

/** What ssh would go by with our options and this configuration of the user's. It connects to nothing. */
function inForce(configuration: string, ssh = 'root@db1.invalid') {
  const home = newHome();
  const [file, path = ''] = [join(home, 'config'), process.env['PATH']];
  writeFileSync(file, `${configuration}\n`);
  // ssh does not find its file by HOME
  writeFileSync(join(home, 'ssh'), `#!/bin/sh\nPATH='${path}' exec ssh -G -F '${file}' "$@"\n`, { mode: 0o755 });
  vi.stubEnv('PATH', `${home}${delimiter}${path}`);
  const { options } = sshSetupFor({ ssh });
  const text = execFileSync(join(home, 'ssh'), [...options, `ssh://${ssh}`], { encoding: 'utf8', stdio: 'pipe' });
  const number = (name: string) => Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(text)?.[1]);
  const silence = number('serveraliveinterval') * number('serveralivecountmax');
  return { text, connect: number('connecttimeout'), silence };
}

describe('ssh to a machine', () => {
  it.each([
    ['', 5, 6],
    ['BatchMode yes', 5, 6],
    ['ConnectTimeout 60', 60, 6],
    ['ServerAliveInterval 30', 5, 90],
    ['ServerAliveInterval 15\nServerAliveCountMax 8', 5, 120],
    ['Host db2.invalid\nConnectTimeout 60\nServerAliveInterval 30', 5, 6],
  ])('with %j may take %d s to connect, and be silent for %d s', (configuration, connect, silence) => {
    expect(inForce(configuration)).toMatchObject({ connect, silence });
  });

  it('follows what the user has set for its login', () => {
    expect(inForce('Match user deploy\nConnectTimeout 1m', 'deploy@db1.invalid:2222').connect).toBe(60);
  });

  it("keeps the user's bastion, but not what is meant for their own sessions", () => {
    const own = 'LocalForward 15432 127.0.0.1:5432\nRemoteCommand tmux\nPermitLocalCommand yes';
    const { text } = inForce(`ProxyJump bastion.invalid\n${own}`);
    expect(text).toMatch(/^proxyjump bastion\.invalid$/m);
    expect(text).not.toMatch(/15432|tmux|^permitlocalcommand yes|^batchmode no/m);
  });
});
