import { existsSync, readFileSync, rmSync, statSync } from 'node:fs';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { dayMs, firstIn, namesMissing } from '../../../../../cluster/certificates.js';
import { UserError } from '../../../../../scripts/lib/errors.js';
import { generateSecrets, knownSecrets, removeSecrets, secretsPath } from '../../../../../scripts/state/secrets.js';
import {
  authorityPath,
  readTls,
  serverLines,
  signerOf,
  tlsPath,
  writeTls,
} from '../../../../../scripts/state/tls-state.js';
import { sendSecrets } from '../../../../../scripts/operations/shared/node-commands.js';
import { writeArchives } from '../../../../../scripts/state/archives.js';
import { askStore } from '../../../../../scripts/operations/backups/restore-data.js';
import { authorityLines } from '../../../../../scripts/operations/backups/stored-authority.js';
import { adoptTls, applyTls, sendTlsAtOnce, settledTls } from '../../../../../scripts/operations/tls/apply.js';
import { rotateTls } from '../../../../../scripts/operations/tls/rotate.js';
import { observe } from '../../../../../scripts/access/observation.js';
import { checkSettings } from '../../../../../cluster/settings/checks.js';
import { issued, writeIdentity } from '../../../../support/certificates.js';
import { failed, fakeDocker, healthyView, ok, unanswered } from '../../fakes.js';
import { declared, markFormed, newHome, World } from './world.js';

vi.mock('../../../../../scripts/operations/backups/restore-data.js', () => ({ askStore: vi.fn() }));

const required = { tls: true, requireTls: true };
const names = declared(required).tls?.names ?? [];

let home: string;
let world: World;

beforeEach(() => {
  home = newHome();
  world = new World();
});

/** Loses the first command of `work`, then the second, and so on. After each loss `check` has to bring it to its end. */
async function atEachStep(prepare: () => Promise<void>, work: () => Promise<unknown>, check: () => Promise<unknown>) {
  for (let budget = 0; ; budget += 1) {
    await prepare();
    world.budget = budget;
    const failure = await work().then(() => undefined, String);
    world.budget = Infinity;
    if (failure === undefined) return budget;
    expect(failure).toContain('did not take its TLS settings');
    await check();
  }
}

describe('a deploy', () => {
  it('sends nothing to a cluster without TLS, also of a version that knows none, and writes no file', async () => {
    world.override = () => failed("pgraft-node: unknown secret 'tls'");
    await world.deploy({});
    expect(existsSync(tlsPath('pgraft'))).toBe(false);
  });

  it('gives a new cluster all of it at once', async () => {
    removeSecrets(secretsPath('pgraft'));
    world = new World(false);
    const first: string[] = [];
    world.override = () => void first.push(world.sent.get('pgraft-primary') ?? '');
    await world.deploy(required);
    expect(world.state()).toMatchObject({ links: 'require', clients: 'require' });
    expect(new Set(first).size).toBe(2);
  });

  it('turns TLS on in a running cluster, and keeps the key of the CA from the companions and other users', async () => {
    await world.deploy({ tls: true });
    const state = world.state();
    expect(state).toMatchObject({ links: 'require', clients: 'allow' });
    expect(readTls('pgraft')).toEqual(state);
    expect(readFileSync(authorityPath('pgraft'), 'utf8')).toBe(state?.authority);
    expect(statSync(tlsPath('pgraft')).mode & 0o777).toBe(0o600);
    expect(world.sent.get('pgraft-rw')?.replaceAll(/=.*/g, '')).toBe('certificate\nkey\nauthority\nclients\n');
    expect(world.sent.get('pgraft-exporter')?.replaceAll(/=.*/g, '')).toBe('authority\n');
    expect(knownSecrets('pgraft')).toContain(state?.authorityKey?.split('\n')[1]);
  });

  it.each([
    ['on', {}, required],
    ['off', required, {}],
  ])('that turns TLS %s can be interrupted anywhere, and then be finished or undone', async (_, from, to) => {
    let turn = 0;
    const steps = await atEachStep(
      async () => world.deploy(from),
      async () => world.deploy(to),
      async () => {
        const wanted = [from, to][(turn += 1) % 2] ?? {};
        await world.deploy(wanted);
        expect(world.state()?.clients).toBe('tls' in wanted ? 'require' : undefined);
        expect(world.trustOf('pgraft-rw') !== undefined).toBe('tls' in wanted);
      },
    );
    expect(steps).toBeGreaterThanOrEqual(20);
  });

  it('keeps the certificate while nothing changes, and the CA when names do or TLS was off', async () => {
    await world.deploy({ tls: true });
    const before = world.state();
    await world.deploy({ tls: true, nodes: 3, requireTls: true });
    expect(world.state()?.certificate).toBe(before?.certificate);
    await world.deploy({});
    await world.deploy({ tls: { names: ['db.example.com'] } });
    expect(world.state()?.authority).toBe(before?.authority);
    expect(namesMissing(firstIn(world.state()?.certificate ?? ''), ['db.example.com', ...names])).toEqual([]);
  });

  it("turns TLS on with the archive's newest CA, in a folder that has missed a rotation", async () => {
    const former = await issued({ names, now: Date.now() - dayMs });
    const newest = await issued({ names });
    writeTls('pgraft', { ...former, links: 'off', clients: 'allow' });
    writeArchives('pgraft', [{ name: 'pgraft-20270101-000000', encryption: 'key' }]);
    vi.mocked(askStore).mockResolvedValue([former, newest].flatMap(authorityLines));
    await world.deploy({ tls: true });
    expect(world.state()?.authority).toBe(newest.authority);
  });

  it('looks for that CA in earlier archives too, since such a folder may have begun the last one', async () => {
    const ago = (days: number) => Date.now() - days * dayMs;
    const [former, newest] = [await issued({ names, now: ago(50) }), await issued({ names, now: ago(25) })];
    const [unread, rotated, removed, open] = [40, 30, 20, 10].map(
      (days) => `pgraft-${new Date(ago(days)).toISOString().slice(0, 10).replaceAll('-', '')}-000000`,
    ) as [string, string, string, string];
    writeTls('pgraft', { ...former, links: 'off', clients: 'allow' });
    writeArchives(
      'pgraft',
      [unread, rotated, removed, open].map((name) => ({ name, encryption: 'key' })),
    );
    const asked: string[] = [];
    vi.mocked(askStore).mockImplementation(async (_, { name }) => {
      asked.push(name);
      if (name === removed) throw new UserError('the store has no such archive');
      return Promise.resolve(authorityLines(name === rotated ? newest : former));
    });
    const note = vi.spyOn(world.tools.report, 'note');
    await world.deploy({ tls: true });
    expect(world.state()?.authority).toBe(newest.authority);
    expect(asked).toEqual([open, removed, rotated]);
    expect(note).toHaveBeenCalledWith(expect.stringContaining(`archive ${removed} may have a newer CA`));
  });

  it('of a standby cluster takes TLS from the companions too, which have it if the cluster has served', async () => {
    await world.deploy({ tls: true });
    const sent: string[] = [];
    world.override = (name, [, command]) => (command === 'tls' && sent.push(name) > 0 ? ok() : undefined);
    await sendTlsAtOnce(declared({}), undefined, world.tools);
    expect(sent).toEqual(['pgraft-rw', 'pgraft-exporter', ...world.servers.map(({ container }) => container)]);
  });

  it.each([
    [61, false],
    [59, true],
    [-1, true],
  ])('with %d days left renews the certificate: %s', async (days, renews) => {
    const old = await issued({ names, now: Date.now() - (730 - days) * dayMs });
    for (const { container } of world.servers)
      world.sent.set(container, serverLines({ ...old, links: 'require', clients: 'allow' }));
    await world.deploy({ tls: true });
    expect(world.state()?.authority).toBe(old.authority);
    expect(world.state()?.certificate !== old.certificate).toBe(renews);
  });

  it('from another machine takes the CA from the servers, and turns TLS off if none is declared', async () => {
    await world.deploy(required);
    const before = world.state();
    for (const settings of [required, {}]) {
      newHome();
      markFormed();
      await world.deploy(settings);
      expect(world.state()).toEqual('tls' in settings ? before : undefined);
    }
  });

  it.each([unanswered, failed('cat: Input/output error')])(
    'makes no CA while a server that may have one says $problem',
    async (outcome) => {
      world.override = (name) => (name === 'pgraft-replica2' ? outcome : undefined);
      const refusal = `TLS was not changed: pgraft-replica2: ${outcome.problem}`;
      await expect(world.deploy({ tls: true })).rejects.toThrow(refusal);
      expect([readTls('pgraft'), world.sent.size]).toEqual([undefined, 0]);
    },
  );

  it('changes no further server after one has stopped working with TLS', async () => {
    world.tools.look = () => Promise.resolve(world.states()[1]?.links === 'dial' ? undefined : healthyView(3));
    await expect(world.deploy({ tls: true })).rejects.toThrow('the servers to work together');
    expect(world.states().map((state) => state?.links)).toEqual(['dial', 'dial', 'accept']);
  });

  it.each(['pgraft-rw', 'pgraft-exporter'])('goes on when %s is replaced during its command', async (replaced) => {
    const outcomes = [unanswered, { ...failed('No such container'), failure: 'absent' } as const];
    world.override = (name) => (name === replaced ? outcomes.shift() : undefined);
    await world.deploy(required);
    expect(world.trustOf(replaced)).toBe(world.state()?.authority);
  });

  it("changes to a user's CA without a companion rejecting a server, wherever it is interrupted", async () => {
    const users = await issued({ names });
    const settings = { tls: writeIdentity(home, users), requireTls: true };
    await atEachStep(
      async () => world.deploy(required),
      async () => world.deploy(settings),
      async () => world.deploy(settings),
    );
    expect(world.state()).toMatchObject({ certificate: users.certificate, authority: users.authority });
    expect(signerOf(world.state())).toBeUndefined();
    expect(world.trustOf('pgraft-rw')).toBe(users.authority);
    expect(readFileSync(authorityPath('pgraft'), 'utf8')).toBe(users.authority);
  });
});

describe('with TLS', () => {
  beforeEach(async () => world.deploy(required));

  it('an emptied server gets it before its secrets, with which it begins to clone', async () => {
    const calls: string[][] = [];
    const docker = fakeDocker([], (_, command, input) => (calls.push([command[1] ?? '', input]), ok()));
    await sendSecrets('pgraft-replica1', { docker, secrets: generateSecrets(), nodes: declared({}).nodes });
    expect(calls).toEqual([
      ['tls', world.sent.get('pgraft-primary')],
      ['configure', expect.anything()],
    ]);
  });

  it('the next cluster of that name inherits nothing', () => {
    removeSecrets(secretsPath('pgraft'));
    expect([tlsPath, authorityPath].map((path) => existsSync(path('pgraft')))).toEqual([false, false]);
  });

  it('a cluster is not adopted under settings that have less of it', async () => {
    const adopt = async (settings: object) => adoptTls(checkSettings({ ...settings }, 'test'), world.docker);
    await expect(adopt({ tls: true })).rejects.toThrow('runs with tls and requireTls; declare that');
    await adopt(required);
  });

  it('rotate-tls replaces key and certificate, keeps the CA and the names, and no later deploy undoes it', async () => {
    const before = world.state();
    newHome();
    await rotateTls('pgraft', { newAuthority: false }, world.tools);
    const after = world.state();
    expect(after).toMatchObject({ authority: before?.authority, links: 'require', clients: 'require' });
    expect(after?.key).not.toBe(before?.key);
    process.env['PGRAFT_HOME'] = home;
    await world.deploy(required);
    expect(world.state()).toEqual(after);
  });

  it('rotate-tls --new-ca can be interrupted anywhere, and leaves only the new CA trusted', async () => {
    const before = world.state();
    const rotate = async () => rotateTls('pgraft', { newAuthority: true }, world.tools);
    await atEachStep(async () => Promise.resolve(), rotate, rotate);
    expect(world.state()?.authority).not.toBe(before?.authority);
    expect(world.trustOf('pgraft-rw')).toBe(world.state()?.authority);
  });

  it('rotate-tls sends nothing if the key of the CA is damaged, and --new-ca repairs that', async () => {
    const damaged = serverLines({ ...(await issued()), authorityKey: 'damaged', links: 'require', clients: 'require' });
    for (const name of world.sent.keys()) world.sent.set(name, damaged);
    await expect(rotateTls('pgraft', { newAuthority: false }, world.tools)).rejects.toThrow('--new-ca');
    expect(new Set(world.sent.values())).toEqual(new Set([damaged]));
    await rotateTls('pgraft', { newAuthority: true }, world.tools);
    await rotateTls('pgraft', { newAuthority: false }, world.tools);
  });

  it('rotate-tls names a stopped server, and makes no new CA without it', async () => {
    Object.assign(world.servers[2] ?? {}, { status: 'exited' });
    await expect(rotateTls('pgraft', { newAuthority: true }, world.tools)).rejects.toThrow('reach pgraft-replica2');
    expect((await rotateTls('pgraft', { newAuthority: false }, world.tools)).missed).toEqual(['pgraft-replica2']);
  });

  it("rotate-tls refuses a user's certificate, and a cluster without any", async () => {
    const rotate = async () => rotateTls('pgraft', { newAuthority: false }, world.tools);
    await world.deploy({ tls: writeIdentity(home, await issued({ names })) });
    await expect(rotate()).rejects.toThrow('replace the files that tls names');
    await world.deploy({});
    await expect(rotate()).rejects.toThrow('has no TLS');
  });
});

describe('the servers of hosts', () => {
  it('get the state that they have all at once, and a new certificate one after the other', async () => {
    const hosts = { 1: 'root@192.0.2.1', 2: 'root@192.0.2.2', 3: 'root@192.0.2.3' };
    newHome();
    world = new World(false);
    await world.deploy({ hosts });
    const mostAtOnce = async (settings: Readonly<Record<string, unknown>>) => {
      let [running, most] = [0, 0];
      const exec: typeof world.docker.exec = async (container, command, options) => {
        if (command.join(' ') === 'pgraft-node tls') {
          most = Math.max(most, ++running);
          await new Promise(setImmediate);
          running -= 1;
        }
        return world.docker.exec(container, command, options);
      };
      await applyTls(declared(settings), { ...world.tools, docker: { ...world.docker, exec } });
      return most;
    };
    expect(await mostAtOnce({ hosts })).toBe(3);
    expect(await mostAtOnce({ hosts: { ...hosts, 3: 'root@192.0.2.4' } })).toBe(1);
  });
});

describe('servers with hosts need nothing sent', () => {
  async function settled({ shows = (own: string): string | undefined => own, settings = {} } = {}) {
    const seen = await observe('pgraft', world.docker, { parts: ['tls'] });
    const own = firstIn(world.state()?.certificate ?? '').fingerprint256;
    const shown = new Map(world.servers.map(({ container, node }) => [container, node === 3 ? shows(own) : own]));
    return settledTls({ ...declared({ ...required, ...settings }), machines: [] }, seen, shown, false);
  }

  beforeEach(async () => {
    await world.deploy(required);
  });

  it('if each has stored the certificate and shows it', async () => {
    expect(await settled()).toEqual(readTls('pgraft'));
    expect(await settled()).toBeDefined();
  });

  it.each(['another', undefined])('unless one shows %s', async (shown) => {
    expect(await settled({ shows: () => shown })).toBeUndefined();
  });

  it.each([ok(''), unanswered])('unless one has lost it, or does not tell', async (answer) => {
    world.override = (name) => (name === 'pgraft-replica1' ? answer : undefined);
    expect(await settled()).toBeUndefined();
  });

  it('unless this checkout has lost the file of the CA', async () => {
    rmSync(authorityPath('pgraft'));
    expect(await settled()).toBeUndefined();
  });

  it('unless the certificate needs another name', async () => {
    expect(await settled({ settings: { tls: { names: ['db.example.com'] } } })).toBeUndefined();
  });
});
