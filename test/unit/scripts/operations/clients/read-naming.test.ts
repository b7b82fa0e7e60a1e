import { afterEach, describe, expect, it, vi } from 'vitest';
import type { ClusterObjects } from '../../../../../scripts/access/docker.js';
import { RecordsUnansweredError } from '../../../../../scripts/access/server-records.js';
import { readNaming } from '../../../../../scripts/operations/clients/read-naming.js';
import { issued } from '../../../../support/certificates.js';
import { threeMachines } from '../../fake-machines.js';
import { fakeDocker, ok } from '../../fakes.js';

const { readServerRecords } = vi.hoisted(() => ({ readServerRecords: vi.fn() }));
vi.mock('../../../../../scripts/access/server-records.js', async (original) => ({
  ...(await original<object>()),
  readServerRecords,
}));

afterEach(() => {
  vi.restoreAllMocks();
});

const own = { ...(await issued({ names: ['*.example.com'] })), links: 'require', clients: 'require' } as const;
const users = { ...own, authorityKey: undefined };

async function naming(host: string, state: Parameters<typeof readNaming>[2]) {
  const pooler = { container: 'pgraft-rw-1', status: 'running', leads: 'primary' } as const;
  const objects: ClusterObjects = {
    ...{ containers: [], volumes: [], networks: [], machines: threeMachines },
    poolers: [{ ...pooler, connections: 20, postgres: { host, port: 6432 } }],
  };
  return readNaming({ prefix: 'pgraft', docker: fakeDocker([], () => ok()) }, objects, state);
}

describe('the names of a running cluster', () => {
  it.each([
    ["a user's certificate", '127.0.0.1', users],
    ["poolers on the machines' addresses", '192.0.2.1', own],
  ])('with %s are those of the certificate and of the last deploy', async (_, host, state) => {
    readServerRecords.mockResolvedValue({ get: () => ({ cluster: { tls: { clusterName: 'db.example.com' } } }) });
    const { has, clusterName } = await naming(host, state);
    expect(['db1.example.com', 'example.com', '192.0.2.1'].filter(has)).toEqual(['db1.example.com']);
    expect(clusterName).toBe('db.example.com');
  });

  it('are any without TLS', async () => {
    expect((await naming('127.0.0.1', undefined)).has('192.0.2.1')).toBe(true);
  });

  it('give a URL and a warning while no majority answers', async () => {
    const printed = vi.spyOn(console, 'error').mockReturnValue();
    readServerRecords.mockRejectedValue(new RecordsUnansweredError('no majority'));
    expect((await naming('192.0.2.1', users)).has('db1.example.com')).toBe(true);
    expect(printed.mock.calls).toEqual([["this URL may lack the cluster's DNS name: no majority"]]);
  });
});
