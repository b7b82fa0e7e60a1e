/** Which cluster `adopt` is about. */
import { beforeEach, expect, it, vi } from 'vitest';
import { NotInAppError } from '../../../../scripts/app/plan-app.js';
import { command, run } from '../../../../scripts/commands/adopt.js';

const usual = {
  hasApp: true,
  named: undefined as string | undefined,
  hasStandaloneServers: false,
  isDeclared: true,
  isRepaired: true,
  unreachable: undefined as string | undefined,
};
const world = vi.hoisted(() => ({ planned: [] as object[] }) as typeof usual & { planned: object[] });

vi.mock('../../../../scripts/app/find-cluster.js', () => ({
  isAboutApp: () => world.hasApp,
  namedPrefix: () => world.named,
}));
vi.mock('../../../../scripts/operations/checks/stack-kind.js', () => ({
  hasStandaloneServers: async () => Promise.resolve(world.hasStandaloneServers),
}));
vi.mock('../../../../scripts/app/plan-app.js', () => ({
  NotInAppError: class extends Error {},
  async withAppPlan(options: object, work: (plan: object) => number) {
    if (!world.isDeclared) throw new NotInAppError('no such cluster');
    world.planned.push(options);
    return Promise.resolve(work({ ...world, stack: { name: 'platform' }, reviews: [], secrets: [] }));
  },
}));
vi.mock('../../../../scripts/operations/entry/enter.js', () => ({
  enter: async () => Promise.reject(new Error('the standalone way')),
}));

async function adopt(given: Partial<typeof usual>, stack?: string): Promise<number> {
  Object.assign(world, usual, given, { planned: [] });
  command.setOptionValue('stack', stack);
  return run();
}

beforeEach(() => {
  vi.spyOn(console, 'log').mockImplementation(() => undefined);
});

it.each([
  [{}, undefined],
  [{ hasStandaloneServers: true }, undefined],
  [{ named: 'copy', hasStandaloneServers: true }, 'platform'],
])("repairs the state of the app's stack with %j and --stack %s", async (given, stack) => {
  expect(await adopt(given, stack)).toBe(0);
  expect(world.planned).toEqual([{ stack, purpose: 'adopt' }]);
});

it.each([{ hasApp: false }, { named: 'copy', hasStandaloneServers: true }, { named: 'copy', isDeclared: false }])(
  'adopts a standalone cluster with %j',
  async (given) => {
    await expect(adopt(given)).rejects.toThrow('the standalone way');
    expect(world.planned).toEqual([]);
  },
);

it.each([
  [{ hasApp: false }, '--stack is for a CDKTF app of your own'],
  [{ isRepaired: false }, 'there is nothing to take into the state of stack platform'],
  [{ unreachable: 'Docker does not answer' }, 'nothing was changed: Docker does not answer'],
])('fails with --stack and %j', async (given, message) => {
  await expect(adopt(given, 'platform')).rejects.toThrow(message);
});
