import { expect, it, onTestFinished, vi } from 'vitest';
import { openDocker } from '../../../../../scripts/access/docker.js';
import { Engine } from '../../../../../scripts/access/engine.js';
import { UserError } from '../../../../../scripts/lib/errors.js';
import { restoreFirstData } from '../../../../../scripts/operations/backups/restore-first-data.js';
import type { Secrets } from '../../../../../scripts/state/secrets.js';
import { backup, FakeWorld } from '../../fake-world.js';

it.each([
  ['an own stack', { ownStack: true } as const, /set restoreFrom\.allowPartial, which gives up/],
  ['a standalone cluster', { ownStack: undefined }, /add --allow-partial to .*restore, which gives up/],
])('tells %s how it can accept an archive that lacks commits', async (_, kind, advice) => {
  const world = new FakeWorld();
  const cluster = { ...world.addCluster('shop').cluster, ...kind };
  const restoring = vi
    .spyOn(Engine.prototype, 'followContainer')
    .mockImplementation(async ({ command }, { onLine }) => {
      if (command[0] !== 'restore') return Promise.resolve();
      onLine('shortfall=a segment is missing');
      throw new UserError('a segment is missing');
    });
  onTestFinished(() => {
    restoring.mockRestore();
  });
  const s3 = { ...backup.s3, region: 'here', path: '/', key: 'k', secret: 's' };
  const archive = { name: 'shop-20261201-000000', encryption: 'x', s3 };
  const source = { archive, moment: { kind: 'latest' } as const, allowPartial: false };
  // the restore fails before it needs them
  const secrets = {} as Secrets;
  const tools = { docker: openDocker(), report: world.report };
  await expect(restoreFirstData(cluster, { source, secrets }, tools)).rejects.toThrow(advice);
});
