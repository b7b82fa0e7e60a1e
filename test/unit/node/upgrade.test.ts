/** The two ends of a major upgrade in a volume, and how a standby links its files. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeShell, volume } from './node-shell.js';
import { succeeds } from './succeeds.js';

const [old, prepared, upgraded] = [`${volume}/17/main`, `${volume}/18/upgrade`, `${volume}/18/main`];
const newKey = 'b'.repeat(64);

let node: NodeShell;

const inNewImage = (statements: string) => node.call(statements, [], { PG_MAJOR: '18' });
const upgrade = (word: string) => inNewImage(`main upgrade ${word}`);
const running = () => succeeds(inNewImage('echo "$major"')).stdout.trim();

/** As after pg_upgrade. */
beforeEach(() => {
  node = new NodeShell();
  node.wholeNode();
  node.provision();
  node.remove(`${old}/global/pg_control`);
  node.write(`${old}/global/pg_control.old`, 'x');
  node.write(`${prepared}/main/PG_VERSION`, '18\n');
  const files = { marked: '1 2 3', 'raft.key': newKey, 'formation.token': 'token', initial_cluster: 'primary=a:1' };
  for (const [name, line] of Object.entries(files)) node.write(`${prepared}/${name}`, `${line}\n`);
});
afterEach(() => {
  node.dispose();
});

function expectUndone(): void {
  expect([node.has(`${old}/global/pg_control`), node.has(`${volume}/18`), running()]).toEqual([true, false, '17']);
}

describe('a server that is not ready', () => {
  it('undoes when no session attends it', () => {
    succeeds(inNewImage('set_phase starting; await_upgrade'));
    expectUndone();
  });

  it('cannot be committed from outside', () => {
    expect(upgrade('commit').stderr).toContain('this server is not ready');
    expect(running()).toBe('17');
  });
});

describe('a server that is ready', () => {
  beforeEach(() => {
    node.write(`${prepared}/ready`, 'ready\n');
  });

  it('waits for a decision, and takes no new session', () => {
    succeeds(upgrade('abandon'));
    expect(upgrade('session').stderr).toContain('an earlier upgrade is neither finished nor undone');
    expect(node.has(`${prepared}/ready`)).toBe(true);
    succeeds(upgrade('undo'));
    expectUndone();
  });

  it('never returns to 17 once it has committed, and the image of 17 refuses it', () => {
    succeeds(upgrade('commit'));
    succeeds(upgrade('commit'));
    expect(upgrade('undo').stderr).toContain('cannot be undone');
    succeeds(upgrade('abandon'));
    expect(running()).toBe('18');
    expect(node.call('refusal').stdout).toContain('the volume has data of PostgreSQL 18');
  });

  it('becomes a founder of a new group, without the old archive, also if that is interrupted', () => {
    const spool = 'var/spool/pgbackrest/archive/pgraft/out/000000020000000000000003.ok';
    const gone = [
      `${volume}/pgraft/formed`,
      `${volume}/cluster/backup.d/store.conf`,
      `${volume}/cluster/system_identifier`,
      spool,
    ];
    for (const path of [...gone, `${old}/server.crt`, `${old}/pgraft.chain`]) node.write(path, 'x');
    succeeds(upgrade('commit'));
    expect(inNewImage('forget_archive() { exit 9; }; take_upgraded_data').status).toBe(9);
    succeeds(inNewImage('take_upgraded_data'));
    expect([...gone, prepared, `${volume}/17`, `${upgraded}/pgraft.chain`].filter((path) => node.has(path))).toEqual(
      [],
    );
    expect(node.has(`${upgraded}/server.crt`)).toBe(true);
    expect(succeeds(inNewImage('main state; main secret raft')).stdout).toMatch(
      new RegExp(`incarnation=match\nconfigured=yes\nformation=token\n[^]*${newKey}`),
    );
  });
});

describe('the catalog', () => {
  const members = 'pg_multixact/members/0000';
  /** From the primary to a standby, through `filter`. */
  const pass = (filter: string) => {
    node.write(`${old}/base/5/16400`, 'rows');
    node.write(`${prepared}/main/${members}`, 'lockers');
    return inNewImage(`
      mkdir -p "$upgrade_work_dir" "$upgraded_dir/base/5"
      ln "$data_dir/base/5/16400" "$upgraded_dir/base/5"
      (main upgrade send) >"$node_root/packed"
      rm -r "$upgraded_dir"
      ${filter} <"$node_root/packed" | main upgrade receive`);
  };

  it('brings the multixacts, and a standby links its own rows', () => {
    succeeds(pass('cat'));
    succeeds(inNewImage('upgrade_link'));
    expect(node.read(`${prepared}/main/${members}`)).toBe('lockers');
    expect(node.inode(`${prepared}/main/base/5/16400`)).toBe(node.inode(`${old}/base/5/16400`));
    expect(node.has(`${prepared}/ready`)).toBe(true);
  });

  it.each([
    ['is empty', 'true'],
    ['lacks its last byte', 'head --bytes -1'],
    ['has another checksum', `perl -0777 -pe 'substr($_, -8, 1) ^= "x"'`],
  ])('makes no standby ready if it %s', (_, filter) => {
    expect(pass(filter).stderr).toContain('gzip: ');
    expect(inNewImage('upgrade_link').stderr).toContain('catalog has not arrived completely');
    expect(node.has(`${prepared}/ready`)).toBe(false);
  });

  it('is neither sent nor taken without a session', () => {
    for (const word of ['send', 'receive']) expect(upgrade(word).stderr).toContain('no deploy is upgrading');
  });

  it('is given up with the session', () => {
    const { stdout } = inNewImage(`
      rm -r "$upgraded_dir"
      mkdir "$upgrade_work_dir"
      exec {silent}> >(main upgrade receive)
      receiver=$!
      await_true "the transfer" test -d "$upgraded_dir"
      (main upgrade abandon)
      wait "$receiver" || echo $?`);
    expect(stdout).toBe('137\n');
    expectUndone();
  });
});

describe('a standby', () => {
  const link = (relations: string) =>
    node.call(`perl "$node_library/upgrades/link-relations.pl" "$data_dir" "$upgraded_dir" <<<$'${relations}'`);

  it('links every fork and segment that it has of the listed relations, and nothing else', () => {
    const own = ['16400', '16400.1', '16400_vm'];
    for (const file of [...own, '164001', '16410_init', '1259']) node.write(`${old}/base/5/${file}`, 'old');
    for (const file of ['16400_fsm', '16410_init', '1259']) node.write(`${prepared}/main/base/5/${file}`, 'new');
    succeeds(link(String.raw`base/5/16400\nbase/5/16410`));
    for (const file of own)
      expect(node.inode(`${prepared}/main/base/5/${file}`)).toBe(node.inode(`${old}/base/5/${file}`));
    expect(['16400_fsm', '164001'].filter((file) => node.has(`${prepared}/main/base/5/${file}`))).toEqual([]);
    expect(['16410_init', '1259'].map((file) => node.read(`${prepared}/main/base/5/${file}`))).toEqual(['new', 'new']);
  });

  it('fails if it lacks a relation', () => {
    for (const directory of [old, `${prepared}/main`]) node.write(`${directory}/base/5/1259`, '');
    expect(link('base/5/16400').stderr).toContain('this server lacks the file base/5/16400');
  });
});
