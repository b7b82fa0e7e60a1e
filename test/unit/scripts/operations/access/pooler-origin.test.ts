import { expect, it } from 'vitest';
import { covers } from '../../../../../cluster/address-ranges.js';
import type { Docker } from '../../../../../scripts/access/docker.js';
import { readPoolerOrigin } from '../../../../../scripts/operations/access/pooler-origin.js';
import { fakeEngine } from '../../fakes.js';

it.each([
  { config: { Subnet: '172.30.7.0/24', Gateway: '172.30.7.254' }, gateway: '172.30.7.254', container: '172.30.7.1' },
  { config: { Subnet: '172.30.7.32/27' }, gateway: '172.30.7.33', container: '172.30.7.34' },
  { config: { Subnet: 'fd00:7::/64' }, gateway: 'fd00:7::1', container: 'fd00:7::2' },
])('takes the gateway of $config for no pooler', async ({ config, gateway, container }) => {
  const engine = fakeEngine(([, verb]) => (verb === 'ls' ? 'db-network' : JSON.stringify([config])));
  const { ranges } = await readPoolerOrigin('db', { engines: [engine] } as unknown as Docker);
  expect([gateway, container].map((address) => covers(ranges, [address]))).toEqual([false, true]);
});

it('takes a lost machine for no pooler: if it returns, its pooler has the former list', async () => {
  const machines = [
    { address: '192.0.2.1' },
    { address: '192.0.2.3', state: 'leaving' },
    { address: '192.0.2.5', state: 'lost' },
  ];
  const engines = [fakeEngine(() => '')];
  const { ranges } = await readPoolerOrigin('db', { engines, machines } as unknown as Docker);
  expect(machines.map(({ address }) => covers(ranges, [address]))).toEqual([true, true, false]);
});
