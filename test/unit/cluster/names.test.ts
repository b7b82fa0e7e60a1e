import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { firstIn, namesMissing, rootOf, someNameOf } from '../../../cluster/certificates.js';
import { namingOf, waysToPooler, waysToServer } from '../../../cluster/client-hosts.js';
import { connectionUrl, sessionUrl } from '../../../cluster/topology.js';
import { usersIdentity } from '../../../scripts/operations/tls/users-certificate.js';
import { exporterLines, poolerLines } from '../../../scripts/state/tls-state.js';
import { companyCertificate, issued, writeIdentity } from '../../support/certificates.js';
import { declared, newHome } from '../scripts/operations/tls/world.js';

const host = (id: number, name?: string, state?: string) => ({
  ssh: `root@192.0.2.${id}`,
  ...(name !== undefined && { name }),
  ...(state !== undefined && { state }),
});
const named = { 1: host(1, 'a.db.example.com'), 2: host(2, 'b.db.example.com'), 3: host(3, 'c.db.example.com') };
const publicNames = ['db.example.com', '*.db.example.com'];

/** The hosts in the URLs of a cluster with poolers. */
function reached(settings: Readonly<Record<string, unknown>>) {
  const cluster = declared(settings);
  const naming = namingOf(cluster.tls);
  const hostsIn = (url = '') => [...url.matchAll(/[@,]([^,:]+):\d+/g)].map(([, name]) => name);
  const inside = [
    ...cluster.nodes.map((node) => waysToServer(cluster, node, naming)),
    ...(cluster.poolers ?? []).map((pooler) => waysToPooler(cluster, pooler, 'pool', naming)),
  ];
  return {
    servers: hostsIn(connectionUrl(cluster, 'read-write', naming)),
    session: hostsIn(sessionUrl(cluster, naming))[0],
    containers: [...new Set(inside.map((ways) => ways.inside.host))],
  };
}

/** What a deploy would send to the servers. */
function accepted(settings: Readonly<Record<string, unknown>>) {
  const { tls } = declared(settings);
  return tls && usersIdentity(tls, undefined);
}

const filesFor = async (names: readonly string[]) => writeIdentity(newHome(), await issued({ names }));

describe("a machine's name", () => {
  it.each(['db1.example.com:5432', 'https://db1.example.com', '*.example.com', '10.0.0.1', 'a b', 'a;id', '-a', ''])(
    'cannot be %j',
    (name) => {
      expect(() => declared({ hosts: { 1: host(1, name) } })).toThrow(/hosts.*name.*not a DNS name/);
    },
  );

  it('is not that of another machine, in any spelling', () => {
    expect(() => declared({ hosts: { ...named, 3: host(3, 'A.db.example.com') } })).toThrow(
      'machine 1 has that name too',
    );
  });

  it("is in the URL and in the cluster's certificate, which keeps the addresses", () => {
    const hosts = { 1: host(1, 'DB1.example.com'), 2: host(2) };
    expect(reached({ hosts }).servers).toEqual(['db1.example.com', '192.0.2.2']);
    expect(declared({ hosts }).tls?.names).toEqual(expect.arrayContaining(['db1.example.com', '192.0.2.1']));
  });

  it.each(['lost', 'leaving'])('goes from a %s machine to its replacement, and the URL stays', (state) => {
    const hosts = { ...named, 3: host(3, 'c.db.example.com', state), 4: host(4, 'c.db.example.com') };
    expect(reached({ hosts }).servers).toEqual(['a.db.example.com', 'b.db.example.com', 'c.db.example.com']);
  });
});

describe('the session address', () => {
  it.each([
    ['machine', ['192.0.2.9', '*.example.com', 'DB.example.com', 'other.example.com'], 'db.example.com'],
    ['machine', [], 'a.db.example.com'],
    ['127.0.0.1', ['db.example.com'], '127.0.0.1'],
  ])('on %s with tls.names %j is %s, and the servers keep their names', (bindAddress, names, session) => {
    expect(reached({ hosts: named, bindAddress, tls: { names } })).toMatchObject({
      session,
      servers: ['a.db.example.com', 'b.db.example.com', 'c.db.example.com'],
    });
  });
});

describe('a certificate for public names alone', () => {
  it('serves every client of named machines by a name that it has', async () => {
    const tls = { ...(await filesFor(publicNames)), names: ['db.example.com'] };
    const settings = { hosts: named, bindAddress: 'machine', tls };
    const servers = ['a.db.example.com', 'b.db.example.com', 'c.db.example.com'];
    expect(accepted(settings)).toBeDefined();
    expect(reached(settings)).toEqual({
      servers,
      session: 'db.example.com',
      containers: [...servers, 'db.example.com'],
    });
  });

  it.each(['127.0.0.1', '192.0.2.7'])("serves one machine on %s by the cluster's name", async (bindAddress) => {
    const settings = { bindAddress, tls: { ...(await filesFor(publicNames)), names: ['db.example.com'] } };
    expect(accepted(settings)).toBeDefined();
    expect(reached(settings)).toMatchObject({ servers: Array(3).fill('db.example.com'), session: 'db.example.com' });
    expect(reached(settings).containers).toEqual(['db.example.com']);
  });

  it.each([
    ['one machine without a name', {}, [], /lack 127\.0\.0\.1, .*DNS name of the cluster into tls\.names/],
    ['a machine without one', { hosts: { ...named, 3: host(3) } }, ['db.example.com'], /lack 192\.0\.2\.3, by which/],
    [
      'a name two levels below the wildcard',
      { hosts: { ...named, 3: host(3, 'c.eu.db.example.com') } },
      ['db.example.com'],
      /lack c\.eu\.db\.example\.com, by which/,
    ],
  ])('is refused for %s', async (_, settings, names, cause) => {
    const tls = { ...(await filesFor(publicNames)), names };
    expect(() => accepted({ ...settings, tls })).toThrow(cause);
  });

  it('changes no URL if it has the addresses too', async () => {
    const inside = ['primary', 'replica1', 'replica2', 'rw', 'ro'].map((name) => `pgraft-${name}`);
    const files = await filesFor([...publicNames, '127.0.0.1', ...inside]);
    expect(reached({ tls: { ...files, names: ['db.example.com'] } })).toEqual(reached({}));
  });

  it.each([
    [['*.db.example.com'], /^\w+\.db\.example\.com$/],
    [['localhost', '192.0.2.9', 'db.example.com'], /^db\.example\.com$/],
  ])('with %j lets the pools and the exporter verify the servers by %s', async (names, expected) => {
    const state = {
      ...(await issued({ names })),
      authorityKey: undefined,
      links: 'require',
      clients: 'require',
    } as const;
    for (const lines of [poolerLines, exporterLines]) {
      const name = /^name=(.*)$/m.exec(lines(state, ['192.0.2.1']))?.[1] ?? '';
      expect(name).toMatch(expected);
      expect(namesMissing(firstIn(state.certificate), [name])).toEqual([]);
    }
  });

  it('is told from one for addresses, which verifies those', async () => {
    expect(someNameOf(firstIn((await issued({ names: ['192.0.2.1'] })).certificate))).toBeUndefined();
    const own = await issued({ names: ['db.example.com', '192.0.2.1'] });
    const state = { ...own, authorityKey: undefined, links: 'require', clients: 'require' } as const;
    expect(poolerLines(state, ['192.0.2.1'])).not.toMatch(/^name=/m);
  });
});

describe('a chain without ca', () => {
  it('has the root in its file, in any order, or a public one that has signed it', async () => {
    const home = newHome();
    const { certificate, key, ca } = companyCertificate(home, ['DNS:db.example.com']);
    const pems = (names: string) => names.split(' ').map((name) => readFileSync(join(home, `${name}.crt`), 'utf8'));
    const chain = (names: string) => pems(names).map((pem) => new X509Certificate(pem));
    const [root = ''] = pems('root');
    const stranger = (await issued()).authority;
    for (const order of ['leaf intermediate', 'intermediate leaf'])
      expect(rootOf(chain(order), [stranger, root])?.toString()).toBe(root);
    expect(rootOf(chain('leaf intermediate'), [stranger])).toBeUndefined();
    expect(rootOf(chain('leaf'), [root])).toBeUndefined();

    const settings = { tls: { certificate, key, names: ['db.example.com'] } };
    expect(() => accepted(settings)).toThrow(/no public root; add its intermediate .* or name its root in ca/);
    for (const order of ['root intermediate leaf', 'intermediate leaf root']) {
      writeFileSync(certificate, pems(order).join(''));
      const sent = { certificate: pems('leaf intermediate root').join(''), authority: root };
      expect(accepted(settings)).toMatchObject(sent);
    }
    // leaving it out is no change of the CA
    expect(declared(settings).tls?.files).toBe(declared({ tls: { ...settings.tls, ca } }).tls?.files);
  });
});
