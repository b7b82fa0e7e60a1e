/** Each answer of a primary, and each moment of a rejoin at which another takes over. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { volume } from '../node-shell.js';
import { data, incarnation, ownSystem, rejoinFile, RejoiningNode } from '../rejoining-node.js';

let node: RejoiningNode;
beforeEach(() => {
  node = new RejoiningNode();
});
afterEach(() => {
  node.dispose();
});

describe('R7: the primary', () => {
  const whole = 'no confirmed primary answered for 0 s, so the data was left as it is';

  it('is found among the members when the role worker knows of none', () => {
    node.request('clone', { node: '0', host: '-', port: '0', term: '0' });
    node.primary('host3', { node: 3 });
    node.turn();
    node.expectRejoined();
    expect(node.rejoin()).toMatchObject({ term: '7', node: '3', host: 'host3', port: '5433' });
  });

  it('is missed in the message', () => {
    node.request('clone');
    node.program(
      'postgres',
      'cp "$PGRAFT_ROOT/var/run/postgresql/pgraft-node.phase" "$PGRAFT_ROOT/started"; exec sleep 60',
    );
    node.turn({ searchMs: 0, until: whole });
  });

  it('of an older term is none', () => {
    node.request('clone');
    node.primary('host2', { term: 6 });
    node.turn({ searchMs: 0 });
    expect(node.started()).toBe('old');
  });

  it.each([
    ['an error', 'ERROR: no'],
    ['two rows', '7 2 1 0/1\n7 3 1 0/1'],
    ['nothing', ''],
  ])('that answers with %s is none', (_, answer) => {
    node.request('clone');
    node.write('primaries/host2', answer);
    node.turn({ searchMs: 0 });
    expect(node.started()).toBe('old');
  });

  it.each([
    ['a full disk', 'No space left on device', 'No space left on device: make room on its disk'],
    ['anything else', 'Connection reset by peer', 'Connection reset by peer'],
  ])('cannot be copied for %s: both is said, also while the next attempt runs', (_, error, shown) => {
    const says = `pg_basebackup: error: could not write to file "main.new/1": ${error}`;
    const runs = 'echo ran >>"$PGRAFT_ROOT/attempts"; [[ $(wc -l <"$PGRAFT_ROOT/attempts") -lt 2 ]] || exec sleep 60';
    node.program('pg_basebackup', `${runs}\necho '${says}' >&2; echo 'pg_basebackup: removing main.new' >&2; exit 1`);
    node.request('clone');
    node.primary('host2');
    const problem = `could not write to file "main.new/1": ${shown}`;
    const failed = node.turn({ until: 'failed' });
    expect(failed).toBe(`copying the data of host2:5432 failed (${problem}); it is tried again`);
    expect(node.turn({ until: 'copies' })).toBe(`copies the data of host2:5432, again (${problem}), primary of term 7`);
  });

  it('of the newest term wins, and this server itself is not asked', () => {
    node.request('clone');
    node.primary('host1', { term: 99, node: 1 });
    node.primary('host2', { term: 7 });
    node.primary('host3', { term: 10, node: 3 });
    node.turn();
    expect(node.rejoin()).toMatchObject({ term: '10', host: 'host3' });
  });

  it('is found under the name in the request without a list of members', () => {
    node.request('clone');
    node.remove(`${volume}/pgraft/members`);
    node.primary('host2');
    node.turn();
    node.expectRejoined();
  });

  it('is asked for again before the data is exchanged: a copy that the next one cannot vouch for is thrown away', () => {
    node.request('clone');
    node.primary('host2');
    node.write('after.copy', `8 3 ${ownSystem} 0/7000000\n`);
    node.turn();
    node.expectRejoined();
    expect(node.ran).toEqual(['pg_basebackup', 'pg_basebackup']);
    expect(node.rejoin()).toMatchObject({ term: '8', node: '3', until: '0/7000000' });
  });

  it('R1: of a newer term is no source of a rewind that was chosen for an older one: the data is started untouched', () => {
    node.request('rewind');
    node.primary('host3', { term: 8, node: 3 });
    node.turn();
    expect(node.started()).toBe('old');
    expect(node.has(rejoinFile)).toBe(false);
    expect(node.ran).toEqual([]);
  });

  it('that has a new term is still the source of the rewind, without a start in between', () => {
    node.request('rewind');
    node.write('primary.chain', `${node.read('primary.chain')}5 9 0/6000000 4 2\n`);
    node.primary('host2', { term: 9 });
    node.turn();
    node.expectRejoined();
    expect(node.rejoin()).toMatchObject({ how: 'rewind', term: '9' });
  });

  it("R1: that has taken another server's history between its two terms is compared again", () => {
    node.request('rewind');
    node.write('primary.chain', '2 1 0/3000148 1 1\n3 6 0/4000000 2 1\n4 8 0/4000100 3 3\n7 9 0/6000000 4 2\n');
    node.primary('host2', { term: 9 });
    node.turn();
    expect(node.started()).toBe('old');
    expect(node.ran).toEqual([]);
  });

  it('that is followed by a newer one during the recovery is left for that one', () => {
    node.request('rewind');
    node.primary('host2');
    node.write('after.recovery', `8 3 ${ownSystem} 0/7000000\n`);
    node.turn();
    node.expectRejoined();
    expect(node.rejoin()).toMatchObject({ how: 'rewind', term: '8', node: '3' });
    expect(node.ran).toEqual(['recovery', 'pg_rewind']);
  });

  it('that is followed by a newer one before the recovery is left, and the data compared with that one as it is', () => {
    node.request('rewind');
    node.primary('host2');
    const program = node.read('bin/psql').replace(/^#!.*\n/, '');
    node.program(
      'psql',
      `[[ "$*" != *pgraft.chain* ]] || { echo '8 3 ${ownSystem} 0/7000000' >"$PGRAFT_ROOT/primaries/host2"; exit; }
       ${program}`,
    );
    node.turn();
    expect(node.started()).toBe('old');
    expect(node.has(rejoinFile)).toBe(false);
    expect(node.read(`${data}/pgraft.incarnation`)).toBe(`${incarnation}\n`);
    expect(node.ran).toEqual([]);
  });

  it('is awaited for ever when the data is half rewound, and the server is not started', () => {
    node.request('rewind', { state: 'working' });
    node.write(`${data}/pgraft.incarnation`, 'of the primary\n');
    node.turn({ searchMs: 0, until: 'must not be started: waits for the confirmed primary of term 7 or newer$' });
    expect(node.started()).toBeUndefined();
    expect(node.state()).toMatchObject({ phase: 'rejoining', data: 'present', incarnation: 'match' });
    node.primary('host3', { node: 3 });
    node.turn();
    node.expectRejoined();
  });
});
