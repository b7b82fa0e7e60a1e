import { describe, expect, it } from 'vitest';
import { SettingsError } from '../../../cluster/settings/checks.js';
import { parseSettings } from '../../../cluster/settings/sources.js';
import { clusterTopology, hostPorts } from '../../../cluster/topology.js';

const topology = (context: Readonly<Record<string, unknown>>) => clusterTopology(parseSettings({ context }));
const poolers = (context: Readonly<Record<string, unknown>>) => topology(context).poolers ?? [];
const ports = (context: Readonly<Record<string, unknown>>) => poolers(context).map(({ port }) => port);

describe('the setting pooler', () => {
  it('is off, and true is one address for writes and one for reads', () => {
    expect(poolers({})).toEqual([]);
    expect(poolers({ pooler: false })).toEqual([]);
    expect(poolers({ pooler: true })).toEqual([
      { name: 'rw', container: 'pgraft-rw', leads: 'primary', port: 6432, sessionPort: 6777 },
      { name: 'ro', container: 'pgraft-ro', leads: 'standby', port: 6433 },
    ]);
  });

  it('gives the poolers of another cluster other ports, or those that are set', () => {
    expect(ports({ pooler: true, postgresPort: 5532, raftPort: 7101 })).toEqual([6532, 6533]);
    expect(ports({ pooler: { port: 9000 } })).toEqual([9000, 9001]);
  });

  it('is read from a variable as people write it', () => {
    const read = (PGRAFT_POOLER: string) => parseSettings({ environment: { PGRAFT_POOLER } }).pooler;
    expect(read('TRUE')).toEqual({ connections: 20 });
    expect(read('false')).toBeUndefined();
    expect(read('{"port": 9000, "connections": 50}')).toEqual({ port: 9000, connections: 50 });
  });

  it.each([
    [{ pooler: 'yes' }, 'write {"port": 6432}, or true'],
    [{ pooler: { port: 70000 } }, 'a whole number from 1 to 65534'],
    [{ pooler: { connections: 0 } }, 'a whole number from 1 to 10000'],
    [{ pooler: { sessionPort: 0 } }, 'a whole number from 1 to 65535'],
    [{ pooler: { sessionPort: 6433 } }, 'port 6433 of pgraft-ro would be that of the session address of pgraft-rw'],
    [{ pooler: { sessionPort: 7002 } }, 'port 7002 of pgraft-rw would be that of Raft of pgraft-replica1'],
    [{ pooler: { size: 5 } }, 'size'],
    [{ pooler: true, healthPort: 6431 }, 'port 6432 of pgraft-replica1 would be that of the pooler of pgraft-rw'],
    [{ healthPort: 7000 }, 'port 7001 of pgraft-replica1 would be that of Raft of pgraft-primary'],
    [
      { pooler: { port: 5433 } },
      'port 5433 of pgraft-rw would be that of PostgreSQL of pgraft-replica1; choose another one',
    ],
    [{ pooler: true, postgresPort: 64600 }, 'port 65600 of pgraft-rw would be above 65535'],
  ])('refuses %j', (context, cause) => {
    expect(() => parseSettings({ context })).toThrow(SettingsError);
    expect(() => parseSettings({ context })).toThrow(cause);
  });
});

describe('the default port of the session address', () => {
  it.each([
    [{ pooler: { port: 9000 } }, 9345],
    [{ pooler: { port: 9000 }, postgresPort: 5532 }, 9345],
    [{ pooler: { port: 65534 } }, 65189],
    [{ pooler: true, postgresPort: 64500 }, 65155],
    [{ pooler: { port: 1 } }, 1036],
    [{ pooler: true, raftPort: 6777 }, 6087],
    [{ pooler: true, exporter: { port: 6777 }, healthPort: 6087 }, 7122],
    // the ninth server would have it
    [{ pooler: true, nodes: 1, raftPort: 6769 }, 6087],
  ])('for %j is %d', (context, port) => {
    expect(poolers(context)[0]?.sessionPort).toBe(port);
  });

  it.each([1, 2, 3, 5, 10, 100])('is free among eight clusters whose ports are %d apart', (apart) => {
    const all = Array.from({ length: 8 }, (_, index) => index * apart).flatMap((shift) =>
      hostPorts(
        topology({
          nodes: Math.min(apart, 5),
          postgresPort: 5432 + shift,
          raftPort: 7001 + shift,
          healthPort: 8008 + shift,
          exporter: true,
          pooler: apart === 1 ? { port: 6432 + 2 * shift } : true,
        }),
      ),
    );
    const sessions = all.filter(({ use }) => use === 'the session address');
    expect(sessions).toHaveLength(8);
    expect(sessions.filter((one) => all.some((other) => other !== one && other.port === one.port))).toEqual([]);
  });
});
