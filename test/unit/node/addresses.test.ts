import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeShell } from './node-shell.js';
import { succeeds } from './succeeds.js';

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
  node.wholeNode();
  node.provision({ initial_cluster: ',replica1=10.0.0.2:7001,,replica3=10.0.0.4:7001' });
});
afterEach(() => {
  node.dispose();
});

const machine = {
  PGRAFT_NODE_ID: '2',
  PGRAFT_NAME: 'replica1',
  PGRAFT_LISTEN_ADDRESS: '10.0.0.2:7001',
  PGRAFT_ADVERTISE_ADDRESS: '10.0.0.2:7001',
  PGRAFT_POSTGRES_ADDRESS: '10.0.0.2',
  PGRAFT_HEALTH_ADDRESS: '10.0.0.2:8010',
  PGRAFT_CONFIRM_MEMBERSHIP: 'yes',
  PGPORT: '5440',
};
const printed = (statements: string, more = {}) => succeeds(node.call(statements, [], { ...machine, ...more })).stdout;

describe("a server in its machine's network", () => {
  it('listens on one address and its own ports, and clears the lock of that port', () => {
    node.write('var/run/postgresql/.s.PGSQL.5440.lock', '7\n');
    printed('require_environment; prepare');
    expect(node.read('etc/postgresql/17/main/postgresql.conf').split('\n')).toEqual(
      expect.arrayContaining([
        "listen_addresses = '10.0.0.2'",
        "port = '5440'",
        "pgraft.health_address = '10.0.0.2:8010'",
        "pgraft.confirm_membership = 'on'",
      ]),
    );
    expect(node.has('var/run/postgresql/.s.PGSQL.5440.lock')).toBe(false);
  });

  it('gives pgBackRest that port', () => {
    expect(printed('printenv PGBACKREST_PG1_PORT')).toBe('5440\n');
  });

  it('finds the other servers at that port, and counts no empty place', () => {
    expect(printed('initial_members; count_servers')).toBe('10.0.0.4 5440\n2');
  });

  it('binds none of its addresses in a trial', () => {
    expect(printed('listen_on_loopback; postgresql_conf').match(/.*10\.0\.0\.2.*/g)).toEqual([
      "pgraft.advertise_address = '10.0.0.2:7001'",
      "pgraft.initial_cluster = ',replica1=10.0.0.2:7001,,replica3=10.0.0.4:7001'",
    ]);
  });

  it('waits for an address that the machine does not have yet, and says so', () => {
    const ask = 'await_address && echo there || echo waits';
    expect(printed(ask, { PGRAFT_POSTGRES_ADDRESS: '127.0.0.1' })).toBe('there\n');
    // reserved for documentation, so no machine has it
    expect(printed(ask, { PGRAFT_POSTGRES_ADDRESS: '203.0.113.77' })).toBe('waits\n');
    expect(node.state()['message']).toContain('this machine does not have the address 203.0.113.77');
  });

  it.each([
    ['PGPORT', '65536'],
    ['PGPORT', '05432'],
    ['PGRAFT_POSTGRES_ADDRESS', 'db2'],
    ['PGRAFT_POSTGRES_ADDRESS', '10.0.0.256'],
    ['PGRAFT_HEALTH_ADDRESS', '10.0.0.2'],
    ['PGRAFT_TLS', 'yes'],
    ['PGRAFT_CONFIRM_MEMBERSHIP', 'no'],
    ['PGRAFT_LOGICAL_REPLICATION', 'off'],
  ])('refuses %s=%s', (name, value) => {
    const { status, stderr } = node.call('require_environment', [], { ...machine, [name]: value });
    expect(stderr).toContain(`pgraft-node: ${name} is '${value}'; set it to `);
    expect(status).toBe(1);
  });
});
