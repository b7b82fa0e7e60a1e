import { describe, expect, it } from 'vitest';
import { answeringEngines } from '../../../../../scripts/access/engines.js';
import type { Archive } from '../../../../../scripts/state/archives.js';
import { wayToStore } from '../../../../../scripts/operations/backups/backup-settings.js';
import { stopAbandonedRestore } from '../../../../../scripts/operations/backups/pending-restore.js';
import { applyProtection, releaseVolume } from '../../../../../scripts/operations/protection/protect.js';
import { noAnswer } from '../../../../../scripts/access/read-node.js';
import { planSwitchover } from '../../../../../scripts/operations/leader/switchover-plan.js';
import { saveVerification } from '../../../../../scripts/access/verification-record.js';
import type { Verification } from '../../../../../scripts/access/verification.js';
import { clusterOn, dockerOver, machinesIn, prefix, threeMachines } from '../../fake-machines.js';
import { healthyView, silentReport, withNode } from '../../fakes.js';

const replaced = machinesIn({ 1: 'lost', 2: 'active', 3: 'active', 4: 'active' });
const withoutFirst = dockerOver(threeMachines, ({ id }) => (id === 1 ? undefined : ''));

function recorded() {
  const commands: string[] = [];
  const docker = dockerOver(replaced, ({ id }, command) => {
    commands.push(`${id} ${command}`);
    return '';
  });
  return { docker, commands };
}

describe('protectData with hosts', () => {
  it('holds each volume on its machine, no backup volume, and asks no lost machine', async () => {
    const { docker, commands } = recorded();
    const cluster = clusterOn(replaced, { protectData: true });
    await releaseVolume(1, cluster, docker);
    await applyProtection(cluster, { docker, report: silentReport() });
    const held = commands.flatMap(
      (command) => /^(\d) run .*pgraft.ports=(\S+) .*source=([^,]+)/.exec(command)?.slice(1).join(' ') ?? [],
    );
    expect(held).toEqual([2, 3, 4].map((id) => `${id} 5432,7001,8008 ${prefix}-replica${id - 1}-data`));
  });
});

describe('a switchover beside a dead machine', () => {
  const withDead = (count: number) => {
    const { postgres, raft } = noAnswer('machine 3 does not answer');
    const docker = { status: 'unreachable', health: undefined, since: undefined, onNetwork: false };
    return withNode(healthyView(count), 3, { unreachable: true, docker, endpoint: undefined, postgres, raft });
  };

  it('goes on while the others are a majority, and otherwise says how they become one', () => {
    expect(planSwitchover(withDead(5)).from.id).toBe(1);
    expect(planSwitchover(withDead(3), undefined, { withBareMajority: true }).needsOldPrimary).toBe(true);
    expect(() => planSwitchover(withDead(3))).toThrow(/1 of 3 voters would answer.*deployed with state: 'lost'/);
  });
});

describe('backups with hosts', () => {
  const archive = { name: 'a', encryption: 'key', s3: { bucket: 'b' } } as Archive;

  it("are read on the machine's own network, by one that answers", async () => {
    const docker = await answeringEngines(withoutFirst);
    const { engine, ...way } = await wayToStore(archive, { prefix, docker, access: 'ro' });
    expect([engine.machine?.id, way]).toEqual([2, { network: 'host', volumes: [] }]);
  });

  it('are restored on the first active machine', async () => {
    const { docker, commands } = recorded();
    await stopAbandonedRestore(prefix, docker);
    expect(commands).toEqual([expect.stringMatching(`^2 ps .*label=pgraft.restoring=${prefix}-replica1-data `)]);
  });
});

describe('a verification with hosts', () => {
  const [dead, primary, damaged] = [`${prefix}-primary`, `${prefix}-replica1`, `${prefix}-replica2`];
  const result: Verification = {
    ...{
      at: '2026-01-02T03:04:05Z',
      primary,
      term: 2,
      servers: [dead, primary, damaged],
      bytes: 1,
      gaps: [],
      limits: [],
    },
    findings: [{ check: 'pages', server: damaged, problem: 'bad checksum' }],
  };

  it('is recorded beside a dead machine', async () => {
    expect(await saveVerification(withoutFirst, result)).toBeUndefined();
  });
});
