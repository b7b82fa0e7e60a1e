import { describe, expect, it } from 'vitest';
import { refuseWhileAttached } from '../../../../scripts/lib/attached.js';
import type { Shell } from '../../../../scripts/lib/shell.js';

/** A docker with cluster `two`, whose network and volume the containers in `users` have. */
function fakeShell(users: { readonly network?: string; readonly volume?: string }): Shell {
  const rows = (own: string, user: string | undefined) =>
    [`${own}\ttwo`, ...(user === undefined ? [] : [`${user}\t`])].join('\n');
  const answer = (args: readonly string[]) => {
    if (args[0] === 'volume') return 'two-primary-data\n';
    return args.includes('network=two-network')
      ? rows('two-primary', users.network)
      : rows('two-primary', users.volume);
  };
  const run = async (_: TemplateStringsArray, args: readonly string[]) =>
    Promise.resolve({ exitCode: 0, signal: null, stderr: '', duration: 1, stdout: answer(args) });
  return (() => run) as unknown as Shell;
}

describe('before a cluster is destroyed', () => {
  it('its own containers are no obstacle', async () => {
    await expect(refuseWhileAttached('two', fakeShell({}))).resolves.toBeUndefined();
  });

  it.each([
    [{ network: 'shop' }, 'docker network disconnect two-network shop'],
    [{ volume: 'backup' }, 'docker rm --force backup'],
  ])('a foreign container is named with the command that detaches it: %j', async (users, command) => {
    const refused = refuseWhileAttached('two', fakeShell(users));
    await expect(refused).rejects.toThrow(/^nothing was removed: /);
    await expect(refused).rejects.toThrow(command);
  });
});
