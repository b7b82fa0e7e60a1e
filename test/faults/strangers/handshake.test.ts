/** The time of the handshake's timeout. test/extension/net/connections.test.ts shows whom it ends. */
import { expect, it } from 'vitest';
import { MemberGroup } from '../../extension/net/member-group.js';
import { shareServers } from '../../support/shared-servers.js';

/** As in net/transport/transport_private.h. */
const timeout = 2_000;

let group: MemberGroup;
shareServers(async ({ own }) => {
  group = own(await MemberGroup.create(2));
  await group.member(1).shows('a lease', ({ lease }) => lease > 0);
});

it.each([
  ['silent', 40, 1],
  ['half', 40, 1],
  ['trickle', 40, 1],
  ['silent', 120, 12],
])('unauthenticated clients (%s, %i from %i hosts) are hung up on after two seconds', (manner, connections, hosts) => {
  const printed = group.run(`perl /tests/net/strangers.pl 7001 ${connections} ${hosts} ${manner}`);
  const last = Number(printed.trim().split(' ').at(-1));
  expect(last).toBeGreaterThan(timeout - 200);
  expect(last).toBeLessThan(timeout + 700);
});
