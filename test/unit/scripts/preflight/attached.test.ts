import { describe, expect, it } from 'vitest';
import { refuseWhileAttached } from '../../../../scripts/preflight/attached.js';
import { dockerOver, threeMachines } from '../fake-machines.js';
import { dockerAnswering } from '../fakes.js';
import type { Docker } from '../../../../scripts/access/docker.js';

/** A docker with cluster `two`, whose network and volume the containers in `users` have. */
function dockerWith(users: { readonly network?: string; readonly volume?: string }): Docker {
  const rows = (own: string, user: string | undefined) =>
    [`${own}\tid\ttwo`, ...(user === undefined ? [] : [`${user}\t`])].join('\n');
  const answer = (args: readonly string[]) => {
    if (args[0] === 'volume') return 'two-primary-data\n';
    return args.includes('network=two-network')
      ? rows('two-primary', users.network)
      : rows('two-primary', users.volume);
  };
  return dockerAnswering(answer);
}

describe('before a cluster is destroyed', () => {
  it('its own containers are no obstacle', async () => {
    await expect(refuseWhileAttached('two', dockerWith({}))).resolves.toBeUndefined();
  });

  it.each([
    [{ network: 'shop' }, 'docker network disconnect two-network shop'],
    [{ volume: 'backup' }, 'docker rm --force backup'],
  ])('a foreign container is named with the command that detaches it: %j', async (users, command) => {
    const refused = refuseWhileAttached('two', dockerWith(users));
    await expect(refused).rejects.toThrow(/^nothing was removed: /);
    await expect(refused).rejects.toThrow(command);
  });

  it('that command names the machine that the container is on', async () => {
    const docker = dockerOver(threeMachines, ({ id }, command) =>
      id === 2 && command.includes('network=') ? 'shop\t' : '',
    );
    await expect(refuseWhileAttached('two', docker)).rejects.toThrow(
      'docker -H ssh://root@192.0.2.2 network disconnect two-network shop',
    );
  });
});
