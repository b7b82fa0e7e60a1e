import { rmSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { readRecord, recordPath } from '../../../../cluster/cluster-record.js';
import * as records from '../../../../scripts/access/server-records.js';
import { readExistingCluster } from '../../../../scripts/access/read.js';
import { clusterDirectory, projectDirectory } from '../../../../scripts/lib/paths.js';
import { copyPauseRecord } from '../../../../scripts/migrations/untimed-pause.js';
import { endPause, pauseFailover } from '../../../../scripts/operations/leader/pause.js';
import { changeRecord } from '../../../../scripts/state/deploy-record.js';
import { FakeGroup } from '../fake-group.js';

vi.mock('../../../../scripts/access/server-records.js', { spy: true });

/** No real cluster has this name. */
const prefix = 'unit-test-untimed-pause';
let onServers: unknown;

async function oldServers(count: number, failoverEnabled: boolean) {
  const group = Object.assign(new FakeGroup(count), { pauseLimit: null, failoverEnabled });
  const { live } = group;
  return { done: group.done, live: { ...live, prefix }, view: { ...(await readExistingCluster(live)), prefix } };
}

beforeEach(() => {
  onServers = undefined;
  vi.mocked(records.readServerRecords).mockResolvedValue({
    hasServers: true,
    marksOf: () => [],
    majorityWith: () => undefined,
    get: () => onServers as never,
  });
  vi.mocked(records.writeServerRecord).mockImplementation(async (_prefix, _docker, _kind, value) =>
    Promise.resolve(void (onServers = value)),
  );
});
afterEach(() => {
  rmSync(clusterDirectory(prefix), { recursive: true, force: true });
});

describe('a pause without a limit', () => {
  it.each([
    ['is ended if the servers have it on record', true, undefined, ['failover true']],
    ['is ended if only the folder has it on record', undefined, true, ['failover true']],
    ['stays if the servers say that the pause of the folder has ended', false, true, []],
    ['stays if it is on no record', undefined, undefined, []],
  ] as const)('%s', async (_, recorded, failoverPaused, expected) => {
    const { done, live, view } = await oldServers(3, false);
    onServers = recorded;
    changeRecord(prefix, { failoverPaused });
    await endPause(live, view);
    expect(done).toEqual(expected);
    expect(onServers).not.toBe(true);
    expect(readRecord(recordPath(projectDirectory, prefix)).failoverPaused).toBeUndefined();
  });

  it("leaves no record behind that would end the user's next pause", async () => {
    const { live, view } = await oldServers(3, true);
    onServers = true;
    await copyPauseRecord(live);
    await endPause(live, view);
    expect(onServers).toBe(false);
  });

  it('is never begun: several voters are refused, and a single one needs none', async () => {
    const [three, one] = [await oldServers(3, true), await oldServers(1, true)];
    await expect(pauseFailover(three.live, three.view)).rejects.toThrow('deploy first');
    await pauseFailover(one.live, one.view);
    expect([...three.done, ...one.done]).toEqual([]);
  });
});
