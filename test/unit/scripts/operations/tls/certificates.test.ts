import { createHash, createPrivateKey } from 'node:crypto';
import { appendFileSync, cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { Engine } from '../../../../../scripts/access/engine.js';
import type { Transport } from '../../../../../scripts/access/transport.js';
import { openDocker } from '../../../../../scripts/access/docker.js';
import { openEngines } from '../../../../../scripts/access/engines.js';
import type { Archive } from '../../../../../scripts/state/archives.js';
import { dayMs, firstIn } from '../../../../../cluster/certificates.js';
import { readServerLines, writeTls } from '../../../../../scripts/state/tls-state.js';
import { prepareTls } from '../../../../../scripts/operations/tls/apply.js';
import { authoritiesIn, authorityLines } from '../../../../../scripts/operations/backups/stored-authority.js';
import { tryTls } from '../../../../../scripts/operations/tls/users-certificate.js';
import { companyCertificate, issued, writeIdentity } from '../../../../support/certificates.js';
import { declared, newHome, World } from './world.js';

const { askStore } = vi.hoisted(() => ({ askStore: vi.fn() }));
vi.mock('../../../../../scripts/operations/backups/restore-data.js', () => ({ askStore }));

const printed = ['127.0.0.1', 'pgraft-primary', 'pgraft-replica1', 'pgraft-replica2', 'pgraft-ro', 'pgraft-rw'];
let home: string;

beforeEach(() => {
  home = newHome();
});

describe('the CA in an archive', () => {
  it('is skipped if it is damaged', async () => {
    const [one, other] = [await issued(), await issued()];
    const [line = ''] = authorityLines(one);
    const damaged = [line.slice(0, 500), ...authorityLines({ ...one, authorityKey: other.authorityKey }), 'password'];
    expect(authoritiesIn([...damaged, line])).toEqual([{ authority: one.authority, authorityKey: one.authorityKey }]);
  });

  it('signs the certificate of a restored cluster: the newest, if there are several', async () => {
    const aged = async (days: number) => issued({ now: Date.now() - days * dayMs });
    const [older, newer] = [await aged(20), await aged(10)];
    askStore.mockResolvedValue(['password', ...[older, newer, older].flatMap(authorityLines)]);
    const world = new World(false);
    await prepareTls(declared({ tls: true }), {} as Archive, world.tools);
    expect(world.state()?.authority).toBe(newer.authority);
    expect(firstIn(world.state()?.certificate ?? '').verify(firstIn(newer.authority).publicKey)).toBe(true);
  });
});

describe("a user's certificate", () => {
  /** @param complaint of PostgreSQL's trial */
  async function tried(tls: object, complaint?: string, settings: object = {}) {
    const inputs: string[] = [];
    const run: Transport['run'] = (_, { input = '' }) => {
      inputs.push(input);
      const stderr = complaint === undefined ? '' : `pgraft-node: ${complaint}`;
      return Promise.resolve({ exitCode: stderr === '' ? 0 : 1, signal: null, stdout: '', stderr, duration: 1 });
    };
    const engine = new Engine('Docker', { run, spawn: vi.fn(), connect: vi.fn() });
    const findings = await tryTls(declared({ tls, ...settings }), { docker: openDocker(openEngines(engine)) });
    return { ...findings, sent: inputs.map(readServerLines) };
  }
  const textOf = (name: string) => readFileSync(join(home, name), 'utf8');

  // made once, because RSA keys take long
  let originals: string;
  beforeAll(() => {
    originals = mkdtempSync(join(tmpdir(), 'pgraft-company-'));
    companyCertificate(
      originals,
      printed.map((name) => `${name.startsWith('127') ? 'IP' : 'DNS'}:${name}`),
    );
  });
  afterAll(() => {
    rmSync(originals, { recursive: true });
  });

  function company() {
    cpSync(originals, home, { recursive: true });
    return { certificate: join(home, 'chain.crt'), key: join(home, 'leaf.key'), ca: join(home, 'root.crt') };
  }

  it('is tried in PostgreSQL with its chain, whose complaint refuses the deploy', async () => {
    const files = company();
    const chain = readFileSync(files.certificate, 'utf8');
    // as in a file for a web server
    appendFileSync(files.certificate, readFileSync(files.key));
    expect(await tried(files)).toMatchObject({ refusals: [], sent: [{ certificate: chain }] });
    expect((await tried(files, 'it is signed with ED25519')).refusals).toEqual([
      `tls "certificate" = "${files.certificate}": it is signed with ED25519`,
    ]);
  });

  it.each([
    ['intermediate leaf', 'leaf intermediate'],
    ['root intermediate leaf', 'leaf intermediate root'],
    ['leaf root intermediate', 'leaf intermediate root'],
  ])('is sent in the right order from a file with %s', async (given, sent) => {
    const files = company();
    const joined = (names: string) => names.replaceAll(/(\w+) ?/g, (_, name) => textOf(`${name}.crt`));
    writeFileSync(files.certificate, joined(given));
    expect(await tried(files)).toMatchObject({ refusals: [], sent: [{ certificate: joined(sent) }] });
    const { refusals } = await tried({ ...files, names: ['db.example.com'] });
    expect(refusals).toEqual([expect.stringContaining('names lack db.example.com, by which')]);
  });

  it("stays on servers that have it in its file's order", async () => {
    const files = company();
    const certificate = ['leaf.crt', 'root.crt', 'intermediate.crt'].map(textOf).join('');
    writeFileSync(files.certificate, certificate);
    const identity = { certificate, key: textOf('leaf.key'), authority: textOf('root.crt') };
    writeTls('pgraft', { ...identity, links: 'require', clients: 'allow' });
    expect(await tried(files)).toMatchObject({ refusals: [], sent: [] });
  });

  it('changes the plan by its certificates, not by how its files are saved', () => {
    const files = company();
    const hashes = () => declared({ tls: files }).tls?.files;
    const [before, root] = [hashes(), textOf('root.crt')];
    // as in the states of released versions
    expect(before).toMatch(createHash('sha256').update(root).digest('hex').slice(0, 12));
    for (const saved of [`\uFEFF${root}`, root.replaceAll('\n', '\r\n'), root.trim(), `subject=CN=root\n${root}\n`]) {
      writeFileSync(files.ca, saved);
      expect(hashes()).toBe(before);
    }
    writeFileSync(files.ca, textOf('intermediate.crt'));
    expect(hashes()).not.toBe(before);
  });

  it('is refused, before any trial, with the file and the cause', async () => {
    const files = company();
    const file = (name: string) => join(home, name);
    const locked = { type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: 'secret' } as const;
    writeFileSync(file('locked.key'), createPrivateKey(readFileSync(files.key)).export(locked));
    const mistakes: [object, RegExp][] = [
      [{ names: ['db.example.com'] }, /"certificate" = .*names lack db.example.com, by which/],
      [{ certificate: file('leaf.crt') }, /"ca" = .*no root certificate that vouches/],
      [{ ca: file('intermediate.crt') }, /"ca" = .*no root certificate that vouches/],
      [{ certificate: files.key }, /"certificate" = .*no readable certificate/],
      [{ key: file('root.key') }, /"key" = .*not the key of the server's certificate/],
      [{ key: file('locked.key') }, /"key" = .*without a passphrase/],
      [{ key: file('absent.key') }, /"key" = .*cannot be read \(ENOENT\)/],
    ];
    for (const [change, cause] of mistakes)
      expect(await tried({ ...files, ...change })).toMatchObject({
        refusals: [expect.stringMatching(cause)],
        sent: [],
      });
    expect((await tried(files, undefined, { nodes: 4 })).refusals[0]).toContain('names lack pgraft-replica3,');
  });

  it('is refused if it has expired, unless the servers have it already', async () => {
    const expired = await issued({ names: printed, now: Date.now() - 731 * dayMs });
    const files = writeIdentity(home, expired);
    expect((await tried(files)).refusals[0]).toMatch(/is valid only from .* so clients would reject it/);
    writeTls('pgraft', { ...expired, authorityKey: undefined, links: 'require', clients: 'allow' });
    expect(await tried(files)).toMatchObject({ refusals: [], sent: [] });
  });
});
