import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeShell, volume } from './node-shell.js';

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
  node.write(`${volume}/pgraft/members`, '1 host1 5432\n2 host2 5432\n3 host3 5432\n');
  node.write('var/run/postgresql/pgraft-node.phase', 'rejoining\nlooks for the confirmed primary\n');
  node.program('psql', '[[ "$*" =~ host=\\\'([^\\\']+)\\\' ]] && source "$PGRAFT_ROOT/says/${BASH_REMATCH[1]}"');
  says('host3', 'standby');
});
afterEach(() => {
  node.dispose();
});

/** What a member answers. */
const says = (host: string, answer: string) => {
  node.write(`says/${host}`, `echo '${answer}'`);
};
/** What psql says of a member that refuses to answer. */
const refuses = (host: string, error: string) => {
  node.write(`says/${host}`, `echo '${error}' >&2; exit 2`);
};
const search = () => {
  const statements = 'rejoin=([host]=- [port]=0 [term]=7); find_primary && echo "$primary_host"';
  return node.call(statements, [], { PGRAFT_NODE_ID: '1', PGRAFT_NAME: 'primary' }).stdout.trim();
};
const connection = 'psql: error: connection to server at "host2" (172.18.0.3), port 5432 failed: ';
const again = '; npm start gives the role pgraft_replication its password and its rights again';

describe('a search that finds no primary', () => {
  it.each([
    ['does not answer', `${connection}Connection refused`, 'host2 does not answer (Connection refused)', undefined],
    [
      'starts',
      `${connection}FATAL:  the database system is starting up`,
      'host2 does not answer (FATAL: the database system is starting up)',
      undefined,
    ],
    [
      'refuses the password',
      `${connection}FATAL:  password authentication failed for user "pgraft_replication"`,
      `cannot log in to host2: FATAL: password authentication failed for user "pgraft_replication"${again}`,
      'password',
    ],
    [
      'has no room',
      `${connection}FATAL:  sorry, too many clients already`,
      'cannot log in to host2: FATAL: sorry, too many clients already; close some connections to the server that has refused the login',
      'connections',
    ],
    [
      'lets nobody into the database',
      `${connection}FATAL:  permission denied for database "postgres"\nDETAIL:  User does not have CONNECT privilege.`,
      `cannot log in to host2: FATAL: permission denied for database "postgres"${again}`,
      'permission',
    ],
    [
      'does not let its functions be called',
      'ERROR:  permission denied for schema public\nLINE 5:   FROM pgraft_get_cluster_status() AS s',
      `cannot log in to host2: ERROR: permission denied for schema public${again}`,
      'permission',
    ],
    [
      'has lost the database',
      `${connection}FATAL:  database "postgres" does not exist`,
      'cannot log in to host2: FATAL: database "postgres" does not exist',
      'refusal',
    ],
  ])('tells that a member %s', (_, error, sentence, obstacle) => {
    refuses('host2', error);
    expect(search()).toBe('');
    const { message, obstacle: reported } = node.state();
    const [reason, remedy] = sentence.split('; ');
    const all = `${reason ?? ''}, host3 is not the primary${remedy === undefined ? '' : `; ${remedy}`}`;
    expect(message).toBe(`looks for the confirmed primary: ${all}`);
    expect(reported).toBe(obstacle);
  });

  it.each([
    ['promoting', 'host2 leads, and accepts no writes yet'],
    ['primary', 'host2 leads, and accepts no writes yet'],
    ['6 2 42 0/1', 'host2 is the primary of the outdated term 6'],
  ])('tells that a member is no confirmed primary yet: %s', (answer, sentence) => {
    says('host2', answer);
    expect(search()).toBe('');
    expect(node.state()['message']).toContain(sentence);
    expect(node.state()['obstacle']).toBeUndefined();
  });
});

describe('a search that finds the primary', () => {
  it('leaves nothing of what kept it before', () => {
    refuses('host2', `${connection}FATAL:  sorry, too many clients already`);
    search();
    says('host2', '7 2 42 0/1');
    expect(search()).toBe('host2');
    expect(node.state()).toMatchObject({ message: 'looks for the confirmed primary' });
  });

  it('is no business of a server that starts for another reason', () => {
    refuses('host2', `${connection}Connection refused`);
    search();
    node.write('var/run/postgresql/pgraft-node.phase', 'starting\nPostgreSQL ended with status 1\n');
    expect(node.state()).toMatchObject({ message: 'PostgreSQL ended with status 1' });
  });
});
