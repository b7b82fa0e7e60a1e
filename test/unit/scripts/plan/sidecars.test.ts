import { describe, expect, it } from 'vitest';
import { cutOffBy, exporterSentence, poolersSentence } from '../../../../scripts/plan/sidecars.js';
import type { Action, ResourceChange } from '../../../../scripts/plan/terraform-plan.js';

const ports = (port: number) => ({ ports: [{ internal: 5432, external: port }] });

const change = (address: string, action: Action, port: number): [string, ResourceChange] => [
  address,
  {
    address,
    action,
    before: action === 'create' ? undefined : ports(port),
    after: action === 'delete' ? undefined : ports(port),
    unknown: {},
    reason: undefined,
  },
];

function sentence(rw: Action, ro: Action): string | undefined {
  const resources = [change('docker_container.rw', rw, 6432), change('docker_container.ro', ro, 6433)];
  return poolersSentence({ resources: new Map(resources) });
}

describe('the plan for clients of the poolers', () => {
  it('is not spoken of where nothing changes, or there are none', () => {
    expect(sentence('none', 'none')).toBeUndefined();
    expect(poolersSentence({ resources: new Map() })).toBeUndefined();
  });

  it('names the ports, and who is cut off', () => {
    expect(sentence('create', 'create')).toBe('created: clients reach the cluster at port 6432 and 6433, too.');
    expect(sentence('delete', 'delete')).toBe('removed: clients that connect to port 6432 and 6433 are cut off.');
    expect(sentence('replace', 'none')).toBe(
      'replaced: clients that connect through them are cut off, and can connect to port 6432 again after some seconds.',
    );
  });
});

describe('the plan for clients of the session address', () => {
  const writes = (session?: number) => ({
    ports: [...ports(6432).ports, ...(session === undefined ? [] : [{ internal: 5433, external: session }])],
  });
  const plan = (from: number | undefined, to: number) => {
    const [address, replaced] = change('docker_container.rw', 'replace', 6432);
    return { resources: new Map([[address, { ...replaced, before: writes(from), after: writes(to) }]]) };
  };

  it('names the port that an older cluster gets, which cuts nobody off for good', () => {
    expect(poolersSentence(plan(undefined, 6777))).toMatch(/port 6432 again .* The session address is port 6777\.$/);
    expect(cutOffBy(plan(undefined, 6777))).toEqual([]);
    expect(cutOffBy(plan(6777, 6777))).toEqual([]);
  });

  it('warns when the port moves', () => {
    expect(cutOffBy(plan(6777, 6000))).toEqual([
      'the session address goes from port 6777 to port 6000. Its clients are cut off until they use the new port.',
    ]);
  });
});

describe('the plan for Prometheus', () => {
  const told = (action: Action) =>
    exporterSentence({ resources: new Map([change('docker_container.exporter', action, 9187)]) });

  it('names the port, and when there are no metrics', () => {
    expect(told('none')).toBeUndefined();
    expect(told('create')).toBe("created: Prometheus gets PostgreSQL's metrics at port 9187.");
    expect(told('delete')).toBe('removed: Prometheus gets no metrics at port 9187 any more.');
    expect(told('replace')).toBe('replaced: Prometheus gets no metrics for some seconds, and then at port 9187.');
  });
});
