import { describe, expect, it } from 'vitest';
import { hookCluster } from '../../../cluster/container-definition.js';
import { checkSettings } from '../../../cluster/settings/checks.js';
import { parseSettings } from '../../../cluster/settings/sources.js';

const hosts = { 1: 'root@10.0.0.1', 3: 'root@10.0.0.3' };
const clusterOf = (settings: Readonly<Record<string, unknown>>) =>
  hookCluster(checkSettings(settings, 'test'), 'image');

describe('the setting tls', () => {
  it('changes no container, and nothing else that the hooks get', () => {
    const { tls, ...rest } = clusterOf({ tls: true, requireTls: true });
    expect(tls?.required).toBe(true);
    expect(rest).toStrictEqual(clusterOf({ tls: false }));
  });

  it('has names that stay the same when the cluster grows or gets poolers', () => {
    const { tls } = clusterOf({ tls: { names: ['DB.example.com'] }, nodes: 1, bindAddress: '192.0.2.7' });
    expect(tls?.names).toEqual(expect.arrayContaining(['db.example.com', '192.0.2.7', 'localhost', 'pgraft-rw']));
    const grown = { tls: { names: ['db.example.com'] }, nodes: 9, pooler: true, bindAddress: '192.0.2.7' };
    expect(clusterOf(grown).tls).toEqual(tls);
  });

  it("is on and required with hosts, for each machine's address", () => {
    expect(clusterOf({ hosts }).tls).toEqual({
      required: true,
      names: expect.arrayContaining(['10.0.0.1', '10.0.0.3']) as unknown,
    });
  });

  it('is read from variables', () => {
    const environment = { PGRAFT_TLS: '{"names": ["db"]}', PGRAFT_REQUIRE_TLS: 'true' };
    expect(parseSettings({ environment })).toMatchObject({ tls: { names: ['db'] }, requireTls: true });
  });

  it.each([
    [{ requireTls: true }, 'requireTls = true (test): without tls no client could connect'],
    [{ hosts, tls: false }, 'tls = false (test): with hosts TLS is always required'],
    [{ hosts, requireTls: false }, 'requireTls = false (test): with hosts'],
    [{ tls: true, postgresSettings: { ssl_cert_file: 'x' } }, 'postgresSettings has ssl_cert_file'],
    [{ tls: { certificate: 'a.crt' } }, 'give the first two at least'],
    [{ tls: { certificate: 'absent.crt', key: 'a.key', ca: 'absent-ca.crt' } }, 'tls "ca" = "absent-ca.crt": '],
    [{ tls: { names: ['db.example.com:5432'] } }, 'neither a host name nor an IP address'],
    [{ tls: { names: ['10.0.0.256'] } }, 'neither a host name nor an IP address'],
    [{ tls: { names: ['db\n[ca]'] } }, 'neither a host name nor an IP address'],
  ])('refuses %j', (settings, cause) => {
    expect(() => clusterOf(settings)).toThrow(cause);
  });

  it('does not print a key that was given in place of its path', () => {
    const tls = { certificate: 'a.crt', key: '-----BEGIN PRIVATE KEY-----\nsecret', ca: 'ca.crt' };
    expect(() => clusterOf({ tls })).toThrow(/^(?![^]*secret)[^]*not its contents/);
  });
});
