import { expect, it, vi } from 'vitest';

const { bootstrap, sendBackupSettings } = vi.hoisted(() => ({ bootstrap: vi.fn(), sendBackupSettings: vi.fn() }));

vi.mock('../../../cluster/hook-input.js', async (original) => ({
  ...(await original<object>()),
  readHookCall: () => ({ cluster: { prefix: 'join-test' } }),
}));
vi.mock('../../../scripts/lib/command.js', () => ({ main: async (work: () => Promise<number>) => work() }));
vi.mock('../../../scripts/state/terraform-state.js', () => ({ backUpState: vi.fn() }));
vi.mock('../../../scripts/access/open.js', () => ({ withLive: vi.fn() }));
vi.mock('../../../scripts/operations/members/bootstrap.js', () => ({ bootstrap }));
vi.mock('../../../scripts/operations/backups/backup-settings.js', () => ({ sendBackupSettings }));
vi.mock('../../../scripts/operations/checks/prepare-deploy.js', () => ({
  checkAndPrepareDeploy: () => Promise.reject(new Error('a rule refuses')),
}));

it('Join sends nothing to the servers if a rule refuses the deploy', async () => {
  await expect(import('../../../scripts/hooks/join.js')).rejects.toThrow('a rule refuses');
  expect(bootstrap).not.toHaveBeenCalled();
  expect(sendBackupSettings).not.toHaveBeenCalled();
});
