import { afterEach, expect, it, vi } from 'vitest';
import { planBetween } from '../plan-between.js';
import { fullReview, openProject } from './reviews.js';

const { declare } = openProject();
const heartbeat = 'PGRAFT_HEARTBEAT_URL';

afterEach(() => {
  vi.unstubAllEnvs();
});

it("the stack has the name of the heartbeat's variable, and not its value", () => {
  vi.stubEnv(heartbeat, 'https://receiver.example.com/secret-token');
  const text = JSON.stringify(declare({ heartbeat }));
  expect(text).toContain(heartbeat);
  expect(text).not.toContain('secret-token');
});

it('the construct refuses the variable of another cluster', () => {
  expect(() => declare({ heartbeat: 'EAST_HEARTBEAT_URL' })).toThrow(
    /heartbeat = "EAST_HEARTBEAT_URL" .* another cluster.* write PGRAFT_HEARTBEAT_URL/,
  );
});

it('turning it on is Safe and replaces no server, and turning it off is Careful', () => {
  const [off, on] = [declare({}), declare({ heartbeat })];
  expect(on.resource['docker_container']).toEqual(off.resource['docker_container']);
  expect(fullReview(planBetween(off, on))).toMatchObject({ level: 'safe', edits: [{ setting: 'heartbeat' }] });
  expect(fullReview(planBetween(on, off))).toMatchObject({
    level: 'careful',
    cares: [expect.stringContaining('heartbeat is turned off')],
  });
});
