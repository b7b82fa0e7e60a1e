import { expect, it } from 'vitest';
import type { SessionChoice } from '../../../../../cluster/pooler.js';
import { unaskedMoves } from '../../../../../scripts/operations/checks/pooler-refusals.js';

type Ports = readonly [pool: number, session: number | undefined, choice?: SessionChoice];

function moves([pool, session, choice]: Ports, [port, sessionPort, sessionChoice]: Ports): string[] {
  const common = { container: 'shop-rw', leads: 'primary' } as const;
  const deployed = {
    ...common,
    status: 'running',
    connections: 20,
    postgres: { host: '127.0.0.1', port: pool },
    ...(session !== undefined && { session: { host: '127.0.0.1', port: session } }),
    ...(choice !== undefined && { sessionChoice: choice }),
  };
  return unaskedMoves({ poolers: [{ ...common, name: 'rw', port, sessionPort, sessionChoice }] }, [deployed]);
}

it.each<[string, Ports, Ports]>([
  ['a new cluster takes its port', [6432, 6777], [6432, 6087, 'free']],
  ['the cluster that had its default port is removed', [6432, 6087, 'free'], [6432, 6777, 'default']],
])('the session address does not move because %s', (_, deployed, declared) => {
  expect(moves(deployed, declared)).toEqual([expect.stringContaining(`from port ${deployed[1]} to ${declared[1]}`)]);
});

it.each<[string, Ports, Ports]>([
  ['is new', [6432, undefined], [6432, 6087, 'free']],
  ['stays', [6432, 6087, 'free'], [6432, 6087, 'free']],
  ['is declared', [6432, 6087, 'free'], [6432, 6777]],
  ['is no longer declared', [6432, 6000], [6432, 6777, 'default']],
  ['follows the port of the pool', [6432, 6087, 'free'], [6500, 6845, 'default']],
])('a session port is accepted if it %s', (_, deployed, declared) => {
  expect(moves(deployed, declared)).toEqual([]);
});
