import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { chooseSecrets, SecretsLostError } from '../../../../scripts/access/choose-secrets.js';
import { parseHeld, secretsCommand, type HeldSecrets } from '../../../../scripts/access/held-secrets.js';
import { generateSecrets, placeholder, raftKeys, type Secrets } from '../../../../scripts/state/secrets.js';
import { verifierOf } from '../../../../scripts/lib/verifier.js';
import { NodeShell, secrets as first, volume } from '../../node/node-shell.js';
import { succeeds } from '../../node/succeeds.js';

const [a, b, c] = ['a'.repeat(64), 'b'.repeat(64), 'c'.repeat(64)];
const folder: Secrets = { ...first, formation_token: 'token', formed: true, members: [1, 2, 3] };
const intact = (...lines: string[]) => ({ lines, isIntact: true });
const damaged = (...lines: string[]) => ({ lines, isIntact: false });

/** A member whose PostgreSQL does not answer. */
function server(files: HeldSecrets['files'] = {}, rest: Partial<HeldSecrets> = {}): HeldSecrets {
  const all = Object.fromEntries(Object.entries(first).map(([field, value]) => [field, intact(value)]));
  return {
    container: 'one',
    formation: 'consumed',
    isEstablished: true,
    members: [],
    files: { ...all, ...files },
    history: undefined,
    verifiers: undefined,
    isPrimary: false,
    ...rest,
  };
}

const primaryWith = (app: string) => ({ isPrimary: true, verifiers: { app: verifierOf(app) } });
const history = (...app: string[]) => ({ history: { app, postgres: ['super'], others: [], revision: 1 } });
const appOf = (servers: HeldSecrets[], own?: Secrets) => chooseSecrets(servers, own)?.secrets.application_password;

describe("a server's volume", () => {
  function read(change: (node: NodeShell) => void) {
    const node = new NodeShell();
    onTestFinished(() => {
      node.dispose();
    });
    succeeds(node.configure({ application_password: ` a'$\\ `, second_raft_key: b, formation_token: 'token' }));
    change(node);
    const [program = '', ...args] = secretsCommand(0, join(node.root, volume));
    return parseHeld('one', execFileSync(program, args, { encoding: 'utf8' }));
  }

  it('gives what the entry point has stored', () => {
    const held = read((node) => {
      node.write(`${volume}/pgraft/members`, '1 one 5432\n3 three 5432\n');
    });
    expect(held).toMatchObject({ formation: 'token', isEstablished: false, members: [1, 3], verifiers: undefined });
    expect(held.files).toEqual(server({ application_password: intact(` a'$\\ `), raft_key: intact(a, b) }).files);
  });

  it.each(['', 'repair_provisioned'])('gives a file that was changed by hand as damaged, after %j', (restart) => {
    const { files } = read((node) => {
      node.write(`${volume}/cluster/application.password`, 'by hand\n');
      node.call(restart);
    });
    expect(files).toMatchObject({ application_password: damaged('by hand'), superuser_password: intact('super') });
  });

  it('is trusted without checksums, as the first release left it', () => {
    const { files } = read((node) => {
      node.remove(`${volume}/cluster/checks`);
    });
    expect(files.raft_key).toEqual(intact(a, b));
  });
});

describe.each([
  ['no folder', undefined],
  ['an outdated folder', folder],
  ['the folder of an earlier cluster', { ...generateSecrets(), formed: true }],
])('with %s', (_, own) => {
  it('the password is the new one if a rotation was interrupted after it took effect', () => {
    expect(appOf([server({}, { ...primaryWith('new'), ...history('new', 'app') })], own)).toBe('new');
  });

  it('the password is the former one if a rotation was interrupted before that', () => {
    expect(appOf([server({}, { ...primaryWith('app'), ...history('new', 'app') })], own)).toBe('app');
    expect(appOf([server({}, history('new', 'app'))], own)).toBe('app');
  });

  it('servers that were away do not outvote a rotation', () => {
    const rotated = server({ application_password: intact('new') }, history('new', 'app'));
    expect(appOf([server(), server(), rotated], own)).toBe('new');
  });

  it('a standby that lags does not outvote the primary', () => {
    const lagging = server({}, { verifiers: { app: verifierOf('app') } });
    expect(appOf([lagging, server({}, { ...primaryWith('new'), ...history('new', 'app') })], own)).toBe('new');
  });

  it('a damaged file counts if its password is in force, and not otherwise', () => {
    const changed = { application_password: damaged('by hand') };
    expect(chooseSecrets([server(changed, primaryWith('by hand'))], own)?.secrets).toMatchObject({
      ...first,
      application_password: 'by hand',
      formed: true,
    });
    expect(appOf([server(changed), server()], own)).toBe('app');
  });

  it('the Raft key is that of the members, not of a damaged file or of servers that never joined', () => {
    const outsider = server({}, { formation: 'none' });
    const servers = [server({ raft_key: damaged(c) }), outsider, outsider, server({ raft_key: intact(b) })];
    expect(chooseSecrets(servers, own)?.secrets.raft_key).toBe(b);
  });

  it.each([
    [[a], [a, b], [a, b]],
    [[b, a], [b], [b, a]],
  ])('a new server gets keys that both %j and %j accept', (one, other, wanted) => {
    const servers = [one, other].map((keys) => server({ raft_key: intact(...keys) }));
    const secrets = chooseSecrets(servers, own)?.secrets;
    expect(secrets && raftKeys(secrets)).toEqual(wanted);
    expect(secrets?.is_key_order_unknown).toBe(true);
  });

  it("a volume of another cluster is outvoted, and gets none of this cluster's passwords", () => {
    const foreign = server({ raft_key: intact(c), replication_password: intact('x'), superuser_password: intact('y') });
    const chosen = chooseSecrets([foreign, server(), server()], own);
    expect(chosen?.secrets).toMatchObject(first);
    expect(chosen?.servers).not.toContain(foreign);
  });
});

describe('the folder', () => {
  const byHand = { ...folder, application_password: 'by hand' };

  it('gives a password that only it has, also in place of a placeholder', () => {
    const unknown = server({ application_password: intact(placeholder()) }, primaryWith('by hand'));
    expect(chooseSecrets([unknown], byHand)).toMatchObject({ secrets: byHand, confirmed: ['app'] });
  });

  it('of the lost cluster keeps a password that the restored one lacks, until a primary has another', () => {
    const lost = { ...generateSecrets(), formed: true, application_password: 'only copy' };
    const files = { application_password: intact(placeholder()) };
    expect(appOf([server(files)], lost)).toBe('only copy');
    expect(appOf([server(files, primaryWith('other'))], lost)).toBe(files.application_password.lines[0]);
  });

  it('keeps such a password until a primary has another', () => {
    expect(appOf([server()], byHand)).toBe('by hand');
    expect(appOf([server({}, primaryWith('app'))], byHand)).toBe('app');
  });

  it('keeps the progress of its own rotation of the key, unless another checkout has gone on', () => {
    const begun = { ...folder, next_raft_key: b };
    expect(chooseSecrets([server(), server({ raft_key: intact(a, b) })], begun)?.secrets).toEqual(begun);
    expect(chooseSecrets([server({ raft_key: intact(b) })], begun)?.secrets).toEqual({ ...folder, raft_key: b });
  });

  it('learns that another checkout has finished the first deploy', () => {
    const begun = { ...folder, formed: false, members: [] };
    expect(chooseSecrets([server({}, { isEstablished: false })], begun)?.secrets).toEqual(begun);
    expect(chooseSecrets([server({}, { isPrimary: true, members: [3, 1, 2] })], begun)?.secrets).toEqual(folder);
  });

  it('gives a key that no server has, which is generated only before the cluster has formed', () => {
    const files = { replication_password: intact('repl') };
    const keyless = server({}, { files });
    expect(chooseSecrets([keyless], folder)?.secrets).toEqual(folder);
    expect(() => chooseSecrets([keyless], undefined)).toThrow(SecretsLostError);
    expect(() => chooseSecrets([keyless], generateSecrets())).toThrow(SecretsLostError);
    expect(chooseSecrets([{ ...keyless, formation: 'token' }], undefined)?.secrets.formed).toBe(false);
  });
});
