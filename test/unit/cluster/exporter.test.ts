import { describe, expect, it } from 'vitest';
import { exporterOf } from '../../../cluster/exporter.js';
import { parseSettings } from '../../../cluster/settings/sources.js';

const exporter = (context: Readonly<Record<string, unknown>>) => exporterOf(parseSettings({ context }));

describe('the setting exporter', () => {
  it('is off, and true is the port that exporters of PostgreSQL have everywhere', () => {
    expect(exporter({})).toBeUndefined();
    expect(exporter({ exporter: false })).toBeUndefined();
    expect(exporter({ exporter: true })).toEqual({ container: 'pgraft-exporter', port: 9187 });
  });

  it('gives the exporter of another cluster another port, or the one that is set', () => {
    expect(exporter({ exporter: true, postgresPort: 5532, raftPort: 7101 })?.port).toBe(9287);
    expect(exporter({ exporter: { port: 9999 } })?.port).toBe(9999);
  });

  it('is read from a variable as people write it', () => {
    const read = (PGRAFT_EXPORTER: string) => parseSettings({ environment: { PGRAFT_EXPORTER } }).exporter;
    expect(read('true')).toEqual({});
    expect(read('{"port": 9999}')).toEqual({ port: 9999 });
  });

  it.each([
    [{ exporter: 'yes' }, 'write {"port": 9187}, or true'],
    [{ exporter: { port: 0 } }, 'a whole number from 1 to 65535'],
    [{ exporter: { ports: 1 } }, 'ports'],
    [{ exporter: { port: 5433 } }, 'port 5433 of pgraft-exporter would be that of PostgreSQL of pgraft-replica1'],
    [
      { exporter: { port: 6433 }, pooler: true },
      'port 6433 of pgraft-exporter would be that of the pooler of pgraft-ro',
    ],
    [{ exporter: true, postgresPort: 62000 }, 'port 65755 of pgraft-exporter would be above 65535'],
  ])('refuses %j', (context, cause) => {
    expect(() => parseSettings({ context })).toThrow(cause);
  });
});
