import { Fn } from 'cdktf';
import { describe, expect, it } from 'vitest';
import { PgraftCluster } from '../../constructs/pgraft-cluster.js';
import type { PgraftClusterProps } from '../../constructs/props.js';
import { synthesizeOwn } from './own-stack.js';

function synthesized(props: PgraftClusterProps) {
  const urls: string[] = [];
  const { resource } = synthesizeOwn((stack) => {
    const db = new PgraftCluster(stack, 'db', { pooler: true, exporter: true, home: '/srv/my files', ...props });
    urls.push(db.url(), db.sessionUrl());
  });
  // provisioners are not part of the state
  const stored = Object.values(resource)
    .flatMap((named) => Object.entries(named))
    .map(([name, attributes]) => [name, JSON.stringify({ ...attributes, provisioner: undefined })] as const);
  return { urls, stored: new Map(stored) };
}

describe('tls in a stack', () => {
  it('replaces the hooks Join and Version at each change, and no container', () => {
    const steps = [{}, { tls: true }, { tls: true, requireTls: true }, { tls: { names: ['db.example.com'] } }];
    const all = steps.map((props) => synthesized(props).stored);
    for (const [index, after] of all.slice(1).entries())
      expect([...after.keys()].filter((name) => after.get(name) !== all[index]?.get(name))).toEqual([
        'db-join',
        'db-version',
      ]);
  });

  it("gives URLs that verify the cluster's CA", () => {
    const options = 'sslmode=verify-full&sslrootcert=/srv/my%20files/db/ca.crt';
    const [servers, session] = synthesized({}).urls;
    expect(synthesized({ tls: true }).urls).toEqual([`${servers}&${options}`, `${session}?${options}`]);
  });

  it("names the caller's path of the CA, so that a URL is the same in every checkout", () => {
    synthesizeOwn((stack) => {
      const db = new PgraftCluster(stack, 'db', { pooler: true, tls: true });
      for (const url of [
        db.url('prefer-standby', { ca: '/etc/my db/ca.crt' }),
        db.sessionUrl({ ca: '/etc/my db/ca.crt' }),
      ])
        expect(url).toMatch(/[?&]sslmode=verify-full&sslrootcert=\/etc\/my%20db\/ca\.crt$/);
    });
  });

  it.each([
    [false, '/etc/ca.crt', 'the cluster has no TLS'],
    [true, '', 'not a path'],
    [true, Fn.abspath('ca.crt'), 'a token cannot be escaped'],
  ])('refuses a path of the CA that cannot work: tls %s, %j', (tls, ca, cause) => {
    const url = () => synthesizeOwn((stack) => new PgraftCluster(stack, 'db', { tls }).url('read-write', { ca }));
    expect(url).toThrow(cause);
  });
});
