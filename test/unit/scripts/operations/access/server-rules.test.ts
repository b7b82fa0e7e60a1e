import { expect, it } from 'vitest';
import { readContainers } from '../../../../../scripts/access/docker.js';
import { isRefused, poolerAddresses } from '../../../../../scripts/operations/access/server-rules.js';
import { inspectedPooler } from './inspected-pooler.js';

const [inside, office, pooler] = ['10.1.0.5', 'fd00::5', '172.30.7.3'];
const policy = {
  allowFrom: ['10.1.0.0/16'],
  roles: [
    { name: 'wide', allowFrom: ['10.1.0.0/16', 'fd00::/8'] },
    { name: 'ops', allowFrom: [inside, '172.30.7.0/24'] },
  ],
};

it.each([
  { where: 'a server, from the default', address: inside, refused: [] },
  { where: 'a server, from elsewhere', address: office, refused: ['shop', 'ops'] },
  { where: 'a server, from a pooler', address: pooler, refused: ['ops'] },
  { where: "a server's socket", address: null, refused: [] },
  { where: 'a pool, from the default', address: inside, isPooled: true, refused: ['ops'] },
  { where: 'a pool, from elsewhere', address: office, isPooled: true, refused: ['shop', 'wide', 'ops'] },
])('ends the clients of $refused at $where', ({ address, isPooled = false, refused }) => {
  const client = { address, isPooled, database: 'app', isReplication: false };
  expect(['shop', 'wide', 'ops'].filter((role) => isRefused(policy, { ...client, role }, [pooler]))).toEqual(refused);
});

it.each([pooler, 'fd00:7::3'])('knows a pooler with a second network and IPv6 at %s', (address) => {
  const inspected = inspectedPooler({
    apps: { IPAddress: '172.19.0.2', GlobalIPv6Address: '' },
    'db-network': { IPAddress: pooler, GlobalIPv6Address: 'fd00:7::3' },
  });
  const objects = { ...readContainers([inspected], new Map()), volumes: [], networks: [] };
  const poolers = poolerAddresses({ ranges: [], names: { network: 'db-network', containers: ['db-rw'] } }, objects);
  const client = { address, database: 'app', isReplication: false };
  expect(['shop', 'ops'].filter((role) => isRefused(policy, { ...client, role }, poolers))).toEqual(['ops']);
});
