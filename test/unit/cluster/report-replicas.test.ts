import { describe, expect, it } from 'vitest';
import { hookCluster } from '../../../cluster/container-definition.js';
import { hookClusterSchema } from '../../../cluster/hook-input.js';
import { hostsOf } from '../../../cluster/hosts.js';
import { preferredIds } from '../../../cluster/preferred-primary.js';
import { parseSettings } from '../../../cluster/settings/sources.js';
import { connectionUrl, reportUrl } from '../../../cluster/topology.js';
import { reportRefusals } from '../../../scripts/operations/checks/report-refusals.js';
import { declarationRefusals } from '../../../scripts/operations/upgrade/other-changes.js';
import { clusterOn, machinesAcross } from '../scripts/fake-machines.js';

const clusterOf = (context: Record<string, unknown>) => hookCluster(parseSettings({ context }), 'image:1');
const [plain, reporting] = [clusterOf({ nodes: 4 }), clusterOf({ nodes: 4, reportReplicas: [4] })];

describe('reportReplicas', () => {
  it.each([
    [{ reportReplicas: [4] }, /reportReplicas = \[4\] .*no server has the id 4; add it to nodes or hosts/],
    [{ reportReplicas: [1] }, /server 1 creates the first data, so it must vote/],
    [{ reportReplicas: [1, 2, 3] }, /no server would be left to vote/],
    [{ reportReplicas: 3 }, /reportReplicas = 3 .*not a list of ids/],
    [{ reportReplicas: ['replica2'] }, /"replica2" .*the id of a server/],
    [{ reportReplicas: [3], preferredPrimary: 3 }, /preferredPrimary = 3 .*never lead; choose one of 1, 2, or/],
    [{ reportReplicas: [3], preferredPrimary: 'b', hosts: hostsOf(machinesAcross('aab')) }, /never lead/],
  ])('is refused in %j', (context, mistake) => {
    expect(() => parseSettings({ context })).toThrow(mistake);
  });

  it.each(['2, 3', '[2,3]'])('is read from the variable as %s', (text) => {
    expect(parseSettings({ environment: { PGRAFT_REPORT_REPLICAS: text } }).reportReplicas).toEqual([2, 3]);
  });

  it('lets recover run when the machines of all voters are lost', () => {
    const machines = machinesAcross('abca').map((one) => (one.id < 4 ? { ...one, state: 'lost' as const } : one));
    expect(clusterOn(machines, { reportReplicas: [4] }).nodes).toMatchObject([{ id: 4, reportReplica: true }]);
  });

  it('changes the container of that server alone, and nothing while it is empty', () => {
    expect(clusterOf({ nodes: 4, reportReplicas: [] })).toEqual(plain);
    expect({ ...reporting.definitions, 4: '' }).toEqual({ ...plain.definitions, 4: '' });
    expect(reporting.definitions[4]).not.toBe(plain.definitions[4]);
    expect(hookClusterSchema.parse(reporting).nodes[3]?.reportReplica).toBe(true);
  });

  it('is left out of a preferred zone', () => {
    expect(preferredIds(clusterOn(machinesAcross('abca'), { reportReplicas: [4], preferredPrimary: 'a' }))).toEqual([
      1,
    ]);
  });

  it('has a URL of its own, is in none for reads, and in that for writes, which a recovery may lead to it', () => {
    const ports = (url?: string) => url?.match(/543\d/g)?.join();
    expect(ports(reportUrl(reporting))).toBe('5435');
    expect(ports(connectionUrl(reporting, 'prefer-standby'))).toBe('5432,5433,5434');
    expect(connectionUrl(reporting, 'read-write')).toBe(connectionUrl(plain, 'read-write'));
    expect(reportUrl(plain)).toBeUndefined();
  });

  it('is refused for an existing voter, and for no new server and no existing report replica', () => {
    const fourth = { node: 4, container: 'pgraft-replica3' };
    expect(reportRefusals(reporting.nodes, [fourth])).toEqual([expect.stringContaining('exists as a voter')]);
    expect(reportRefusals(reporting.nodes, [{ ...fourth, node: 3 }])).toEqual([]);
    for (const { nodes } of [reporting, plain])
      expect(reportRefusals(nodes, [{ ...fourth, reportReplica: true }])).toEqual([]);
  });

  it('stops a major upgrade, whose new group would give it a vote', () => {
    const refusal = 'pgraft-replica3 is a report replica; remove it in a deploy before, and add it again afterwards';
    expect(declarationRefusals(reporting, undefined, '0.2.0')).toContain(refusal);
  });
});
