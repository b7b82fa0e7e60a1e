import { describe, expect, it } from 'vitest';
import { poolersOf } from '../../../cluster/pooler.js';
import { SettingsError } from '../../../cluster/settings/checks.js';
import { parseSettings } from '../../../cluster/settings/sources.js';

const poolers = (context: Readonly<Record<string, unknown>>) => poolersOf(parseSettings({ context }));
const ports = (context: Readonly<Record<string, unknown>>) => poolers(context).map(({ port }) => port);

describe('the setting pooler', () => {
  it('is off, and true is one address for writes and one for reads', () => {
    expect(poolers({})).toEqual([]);
    expect(poolers({ pooler: false })).toEqual([]);
    expect(poolers({ pooler: true })).toEqual([
      { name: 'rw', container: 'pgraft-rw', leads: 'primary', port: 6432 },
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
