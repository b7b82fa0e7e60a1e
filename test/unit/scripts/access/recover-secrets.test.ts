import { describe, expect, it } from 'vitest';
import type { Outcome } from '../../../../scripts/lib/shell.js';
import { findArchive } from '../../../../scripts/operations/backups/backup-settings.js';
import { recoverFromServers } from '../../../../scripts/access/recover-secrets.js';
import { container, failed, fakeClock, fakeDocker, ok, state, stateLines, unanswered } from '../fakes.js';

const timedOut: Outcome = { ...failed('took too long'), timedOut: true };
const member = stateLines(state({ configured: 'yes', formation: 'consumed' }));
const key = 'a'.repeat(64);

/** Two servers that have the secrets, and answer unless `instead` does. */
async function recover(instead: (server: string, command: string) => Outcome | undefined) {
  const docker = fakeDocker(
    [container(1), container(2)],
    (server, [, command = '']) => instead(server, command) ?? ok(command === 'state' ? member : key),
  );
  return recoverFromServers(docker, 'pgraft', { deadline: 60_000, retryFor: 5_000 }, fakeClock());
}

describe('the secrets of a running cluster', () => {
  it.each(['state', 'secret'])('are asked for again while `%s` times out', async (slow) => {
    let timeouts = 0;
    const secrets = await recover((_, command) => (command === slow && ++timeouts <= 8 ? timedOut : undefined));
    expect(secrets).toMatchObject({ raft_key: key, formed: true });
  });

  it('come from another server if the first fails to give them', async () => {
    const isBroken = (server: string, command: string) => server === 'pgraft-primary' && command === 'secret';
    expect(await recover((...call) => (isBroken(...call) ? failed('I/O error') : undefined))).toBeDefined();
  });

  it('are unknown, not absent, when the servers stay slow', async () => {
    await expect(recover(() => timedOut)).rejects.toThrow(
      'pgraft-primary, pgraft-replica1 did not give them within 60 s',
    );
  });

  it('are unknown, not absent, when no command can be started in the servers', async () => {
    await expect(recover(() => unanswered)).rejects.toThrow('did not give them: OCI runtime exec failed; fix that');
  });

  it('are not taken for those of an unformed cluster while a server is silent', async () => {
    const newcomer = ok(stateLines(state({ configured: 'yes' })));
    const recovering = recover((server, command) => {
      if (command !== 'state') return undefined;
      return server === 'pgraft-primary' ? timedOut : newcomer;
    });
    await expect(recovering).rejects.toThrow('pgraft-primary did not give them');
  });

  it('are absent when no server has got any', async () => {
    expect(await recover(() => ok(stateLines(state())))).toBeUndefined();
  });
});

describe('the archive in use', () => {
  it('is unknown, not absent, on a server that times out', async () => {
    const docker = fakeDocker([], (server) => (server === 'slow' ? timedOut : failed('no backup settings')));
    expect(await findArchive('pgraft', ['quick', 'slow'], docker)).toEqual(['slow']);
  });

  it('is unknown on a server whose command was cut off, but not on one that is stopped or gone', async () => {
    const docker = fakeDocker([], (server) =>
      server === 'absent' || server === 'stopped' ? { ...failed('no'), failure: server } : unanswered,
    );
    expect(await findArchive('pgraft', ['absent', 'cut', 'stopped'], docker)).toEqual(['cut']);
  });
});
