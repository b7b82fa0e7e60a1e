import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { generateSecrets, readSecrets, secretsPath, writeSecrets } from '../../../../scripts/state/secrets.js';
import type { Outcome } from '../../../../scripts/lib/shell.js';
import { findArchive } from '../../../../scripts/operations/backups/backup-settings.js';
import { borrowSecrets, recoverFromServers, refreshSecrets } from '../../../../scripts/access/recover-secrets.js';
import { FakeVolumes, type Condition } from '../fake-volumes.js';
import { container, failed, fakeClock, fakeDocker, ok, unanswered } from '../fakes.js';

const timedOut: Outcome = { ...failed('took too long'), timedOut: true };
const key = 'a'.repeat(64);
const files = ['superuser.password', 'replication.password', 'application.password', 'raft.key']
  .map((name) => `${name} ${Buffer.from(key).toString('base64')} 1 64\n`)
  .join('');
const member = ok(`formation.consumed\n${files}`);

/** Two servers that have the secrets, and answer unless `instead` does. */
async function recover(instead: (server: string) => Outcome | undefined) {
  const docker = fakeDocker([container(1), container(2)], (server) => instead(server) ?? member);
  return (await recoverFromServers(docker, 'pgraft', { deadline: 60_000, retryFor: 5_000 }, fakeClock()))?.secrets;
}

describe('the secrets of a running cluster', () => {
  it('are asked for again while the servers time out', async () => {
    let timeouts = 0;
    const secrets = await recover(() => (++timeouts <= 8 ? timedOut : undefined));
    expect(secrets).toMatchObject({ raft_key: key, formed: true });
  });

  it('come from another server if the first fails to give them', async () => {
    expect(await recover((server) => (server === 'pgraft-primary' ? failed('I/O error') : undefined))).toBeDefined();
  });

  it('are unknown, not absent, when the servers stay slow', async () => {
    await expect(recover(() => timedOut)).rejects.toThrow(
      'pgraft-primary, pgraft-replica1 did not give them within 60 s',
    );
  });

  it('are unknown, not absent, when no command can be started in the servers', async () => {
    await expect(recover(() => unanswered)).rejects.toThrow('did not give them: OCI runtime exec failed; fix that');
  });

  it('are not taken from a server that has not joined while another is silent', async () => {
    const recovering = recover((server) => (server === 'pgraft-primary' ? timedOut : ok(files)));
    await expect(recovering).rejects.toThrow('pgraft-primary did not give them');
  });

  it('are absent when no server has got any', async () => {
    expect(await recover(() => ok())).toBeUndefined();
  });
});

describe('secrets.json', () => {
  const stale = { ...generateSecrets(), formed: true, members: [1] };
  const servers = (answer: Outcome) => fakeDocker([container(1)], () => answer);
  const path = () => secretsPath('pgraft');
  let directory: string;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'pgraft-cache-'));
    vi.stubEnv('PGRAFT_HOME', directory);
  });
  afterEach(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });

  it.each([refreshSecrets, borrowSecrets])('of an earlier cluster is replaced by %o', async (find) => {
    writeSecrets(path(), stale);
    expect(await find(servers(member), 'pgraft')).toMatchObject({ application_password: key, raft_key: key });
    expect(readSecrets(path())).toMatchObject({ application_password: key, raft_key: key, members: [] });
  });

  it('is created by a deploy, but not by a command that only looks', async () => {
    await borrowSecrets(servers(member), 'pgraft');
    expect(readSecrets(path())).toBeUndefined();
    await refreshSecrets(servers(member), 'pgraft');
    expect(readSecrets(path())).toMatchObject({ raft_key: key, formed: true });
  });

  /** One member, in whose container no command runs. */
  function memberThatIs(condition: Condition): FakeVolumes {
    const volumes = new FakeVolumes('pgraft').add([1]);
    onTestFinished(() => {
      volumes.close();
    });
    mkdirSync(volumes.path(1, 'pgraft'));
    writeFileSync(volumes.path(1, 'pgraft/formation.consumed'), '');
    for (const name of ['superuser.password', 'replication.password', 'application.password', 'raft.key'])
      writeFileSync(volumes.path(1, `cluster/${name}`), `${key}\n`);
    volumes.conditions.set(1, condition);
    return volumes;
  }

  it('is brought up to date from the volumes of stopped servers, at the start of a deploy', async () => {
    writeSecrets(path(), stale);
    await refreshSecrets(memberThatIs('stopped').docker, 'pgraft', 'image');
    expect(readSecrets(path())).toMatchObject({ raft_key: key, formed: true });
  });

  it('is not needed by a deploy that replaces a server that hangs, unless its volume hangs too', async () => {
    const recovering = async (condition: Condition) =>
      recoverFromServers(memberThatIs(condition).docker, 'pgraft', undefined, fakeClock());
    expect((await recovering('hung'))?.secrets.raft_key).toBe(key);
    await expect(recovering('broken')).rejects.toThrow('pgraft-primary did not give them');
  });

  it('serves when the servers are empty, and a command that only looks also when they are silent', async () => {
    writeSecrets(path(), stale);
    expect(await refreshSecrets(servers(ok()), 'pgraft')).toEqual(stale);
    expect(await borrowSecrets(servers(timedOut), 'pgraft')).toEqual(stale);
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
