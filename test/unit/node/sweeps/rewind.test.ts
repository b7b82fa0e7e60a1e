/** Each way in which a rewind fails, or gives way to a clone. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { data, ownSystem, RejoiningNode } from '../rejoining-node.js';

let node: RejoiningNode;
beforeEach(() => {
  node = new RejoiningNode();
  node.request('rewind');
});
afterEach(() => {
  node.dispose();
});

describe('a rewind', () => {
  describe('of whole data', () => {
    beforeEach(() => {
      node.primary('host2');
    });

    it('is tried again with the next primary when the first goes away before anything is copied', () => {
      const program = node.read('bin/pg_rewind').replace(/^#!.*\n/, '');
      node.program(
        'pg_rewind',
        `if [[ -e "$PGRAFT_ROOT/primaries/host2" ]]; then
           rm "$PGRAFT_ROOT/primaries/host2"; echo '8 3 ${ownSystem} 0/7000000' >"$PGRAFT_ROOT/primaries/host3"; exit 1
         fi
         ${program}`,
      );
      node.turn();
      node.expectRejoined();
      expect(node.ran).toEqual(['recovery', 'pg_rewind']);
      expect(node.rejoin()).toMatchObject({ how: 'rewind', term: '8', host: 'host3' });
    });

    it('is never started once it was recovered, though no primary answers', () => {
      node.write('after.recovery', '');
      node.turn({ searchMs: 0, until: 'must not be started' });
      expect(node.started()).toBeUndefined();
      expect(node.ran).toEqual(['recovery']);
    });

    it('is copied when the primary goes away in the middle', () => {
      node.program(
        'pg_rewind',
        `echo pg_rewind >>"$PGRAFT_ROOT/ran"; echo half >"$2/half"
         mv "$PGRAFT_ROOT/primaries/host2" "$PGRAFT_ROOT/primaries/host3"; sed -i 's/^7 2/8 3/' "$PGRAFT_ROOT/primaries/host3"
         echo 'pg_rewind: need to copy 5 MB (total source directory size is 9 MB)' >&2; exit 1`,
      );
      node.turn();
      expect(node.started()).toBe('new');
      expect(node.ran).toEqual(['recovery', 'pg_rewind', 'pg_basebackup']);
    });

    it('is tried again when the connection failed before anything was changed', () => {
      const program = node.read('bin/pg_rewind').replace(/^#!.*\n/, '');
      const failure = 'pg_rewind: error: connection to server at "host2", port 5432 failed: timeout expired';
      node.program(
        'pg_rewind',
        `echo ran >>"$PGRAFT_ROOT/attempts"
         [[ $(wc -l <"$PGRAFT_ROOT/attempts") -gt 1 ]] || { echo '${failure}' >&2; exit 1; }
         ${program}`,
      );
      node.turn();
      node.expectRejoined();
      expect(node.ran).toEqual(['recovery', 'pg_rewind']);
    });

    it('is copied when the connection fails every time', () => {
      node.write('rewind.says', 'pg_rewind: error: connection to server at "host2", port 5432 failed: timeout expired');
      node.write('rewind.status', '1');
      node.turn();
      node.expectRejoined();
      expect(node.ran).toEqual(['recovery', 'pg_rewind', 'pg_rewind', 'pg_rewind', 'pg_basebackup']);
    });

    it('R19: is copied when recovery stops before the end of its WAL', () => {
      node.write('recovered.to', '0/40000F8');
      node.turn();
      node.expectRejoined();
      expect(node.ran).toEqual(['recovery', 'pg_basebackup']);
    });

    it('R19: is copied when pg_rewind finds the fork after the end of its WAL', () => {
      node.write('recovered.to', '0/4400028');
      node.write('rewind.fork', '0/4000108');
      node.turn();
      node.expectRejoined();
      expect(node.ran).toEqual(['recovery', 'pg_rewind', 'pg_basebackup']);
    });
  });

  it.each([
    ['0/4000100', ['recovery', 'pg_rewind']],
    ['0/4000108', ['recovery', 'pg_basebackup']],
  ])('R19: of data whose pages go up to %s compares that with where its recovery ended', (minimum, ran) => {
    node.write('minimum', minimum);
    node.primary('host2');
    node.turn();
    node.expectRejoined();
    expect(node.ran).toEqual(ran);
  });

  it.each([
    ['fails', 'pg_rewind: fatal: no common ancestor', '1'],
    ['finds nothing to do', 'pg_rewind: no rewind required', '0'],
  ])('becomes a clone when pg_rewind %s', (_, says, status) => {
    node.write('rewind.says', says);
    node.write('rewind.status', status);
    node.primary('host2');
    node.turn();
    node.expectRejoined();
    expect(node.rejoin()).toMatchObject({ how: 'clone' });
    expect(node.ran).toEqual(['recovery', 'pg_rewind', 'pg_basebackup']);
  });

  it('tries again while sessions leave no room for it', () => {
    const refusal =
      'pg_rewind: error: connection to server at "host2", port 5432 failed: FATAL:  sorry, too many clients already';
    const program = node.read('bin/pg_rewind').replace(/^#!.*\n/, '');
    node.program(
      'pg_rewind',
      `echo ran >>"$PGRAFT_ROOT/attempts"
       [[ $(wc -l <"$PGRAFT_ROOT/attempts") -gt 2 ]] || { echo '${refusal}' >&2; exit 1; }
       ${program}`,
    );
    node.primary('host2');
    node.turn();
    node.expectRejoined();
    expect(node.ran).toEqual(['recovery', 'pg_rewind']);
  });

  it('becomes a clone when its own WAL cannot be recovered', () => {
    node.program('postgres', '[[ "$1" != --single ]] || exit 1; cat "$2/rows" >"$PGRAFT_ROOT/started"');
    node.primary('host2');
    node.turn();
    node.expectRejoined();
    expect(node.ran).toEqual(['pg_basebackup']);
  });

  describe('of data that has gone through promotions', () => {
    const common = '2 1 0/3000148 1 1\n3 6 0/4000000 2 1\n';
    const abandoning = '2 1 0/3000148 1 1\n3 7 0/4000000 2 2\n';

    beforeEach(() => {
      node.write(`${data}/pgraft.chain`, common);
      node.write('primary.chain', `${common}4 7 0/4000100 3 2\n`);
      node.primary('host2');
    });

    it('is made if the primary has gone through them too', () => {
      node.turn();
      node.expectRejoined();
      expect(node.ran).toEqual(['recovery', 'pg_rewind']);
    });

    it('R1: becomes a clone, beside the intact data, if one was abandoned', () => {
      node.write('primary.chain', abandoning);
      node.turn();
      node.expectRejoined();
      expect(node.ran).toEqual(['pg_basebackup']);
    });

    it('R1: becomes a clone if a primary that takes over during the recovery has abandoned one', () => {
      node.write('next.chain', abandoning);
      const program = node.read('bin/postgres').replace(/^#!.*\n/, '');
      node.program('postgres', `cp "$PGRAFT_ROOT/next.chain" "$PGRAFT_ROOT/primary.chain"\n${program}`);
      node.turn();
      node.expectRejoined();
      expect(node.ran).toEqual(['recovery', 'pg_basebackup']);
    });

    it('begins again, with the data as it was, when the primary does not tell its history', () => {
      const program = node.read('bin/psql').replace(/^#!.*\n/, '');
      node.program(
        'psql',
        `if [[ "$*" == *pgraft.chain* ]]; then echo asked >>"$PGRAFT_ROOT/asked"; [[ $(wc -l <"$PGRAFT_ROOT/asked") -gt 1 ]] || exit 2; fi
         ${program}`,
      );
      node.turn();
      node.expectRejoined();
      expect(node.rejoin()).toMatchObject({ how: 'rewind' });
    });
  });

  it.each([
    ['the WAL that replay begins with is gone', 'START WAL LOCATION: 0/2000028 (file 2)\n'],
    ['it does not say where replay begins', 'CHECKPOINT LOCATION: 0/4000060\n'],
  ])('becomes a clone when %s', (_, label) => {
    node.write('copied/backup_label', label);
    node.primary('host2');
    node.turn();
    node.expectRejoined();
    expect(node.ran).toEqual(['recovery', 'pg_rewind', 'pg_basebackup']);
  });

  it('that was interrupted becomes a clone, for which the primary keeps its WAL', () => {
    node.request('rewind', { state: 'working' });
    node.write(`${data}/half`, 'half');
    node.primary('host2');
    node.turn();
    node.expectRejoined();
    expect(node.ran).toEqual(['pg_basebackup']);
    expect(node.read('copy.arguments')).toContain('--slot pgraft_node_1 ');
  });

  it('that was interrupted makes room for the copy where there is none', () => {
    const program = node.read('bin/pg_basebackup').replace(/^#!.*\n/, '');
    const failure = 'pg_basebackup: error: could not write to file "main.new/1": No space left on device';
    node.program(
      'pg_basebackup',
      `[[ ! -e "$PGRAFT_ROOT/${data}/half" ]] || { echo '${failure}' >&2; exit 1; }\n${program}`,
    );
    node.request('rewind', { state: 'working' });
    node.write(`${data}/half`, 'half');
    node.primary('host2');
    node.turn();
    node.expectRejoined();
    expect(node.ran).toEqual(['pg_basebackup']);
  });

  it('that was interrupted again just after it had made room ends with one copy', () => {
    node.request('clone', { state: 'working' });
    node.remove(data);
    node.primary('host2');
    node.turn();
    node.expectRejoined();
    expect(node.ran).toEqual(['pg_basebackup']);
  });
});
