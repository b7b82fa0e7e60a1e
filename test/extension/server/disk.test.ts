import { describe, expect, it } from 'vitest';
import { eventually, wide } from '../../support/eventually.js';
import { shareServers } from '../../support/shared-servers.js';
import { raftState, ServerGroup } from './server-group.js';

const stops = 'pgraft consensus stops: could not';
/** The user postgres of the image. */
const owner = 'uid=999,gid=999,mode=0700';

let group: ServerGroup;
const server = () => group.primary;

/** Raft's disk is a small one in memory, which a test can fill. */
shareServers(async ({ own }) => {
  group = own(await ServerGroup.create(['primary'], () => ['--tmpfs', `${raftState}:size=16m,${owner}`]));
  server().configure();
  await group.initialize();
  await server().value('SELECT pgraft_init()');
  await group.healthy(wide);
  await server().query('CREATE TABLE kept (id int PRIMARY KEY)');
});

const spoil = async (how: string) => {
  await group.write();
  const logged = server().log().length;
  server().exec(['sh', '-c', how]);
  server().exec(['kill', '-TERM', server().workerPid('consensus')]);
  return logged;
};
const repair = async (how: string, logged: number) => {
  server().exec(['sh', '-c', how]);
  await server().shows({ state: 'leader', writable: true, synchronous_in_force: true }, wide);
  await group.write();
  await group.everyRowThere(wide);
  expect(server().log().slice(logged)).not.toMatch(/PANIC|terminated by signal|core dumped/);
};

describe('a primary that cannot write what Raft has to keep stops being one, and comes back with the disk:', () => {
  it('no space: PostgreSQL waits for it', async () => {
    const logged = await spoil(`cat /dev/zero > ${raftState}/filler 2>/dev/null || true`);
    const state = () => server().exec(['pgraft-node', 'state']);
    await eventually('the entry point says why it waits', state, (text) => text.includes('cannot be written'), wide);
    expect(state()).toContain('phase=starting');
    await repair(`rm ${raftState}/filler`, logged);
  });

  it('a directory that cannot be written: PostgreSQL answers reads', async () => {
    const logged = await spoil(`chmod 0500 ${raftState}/raft`);

    // repeatedly, each time with exit status 1, so that PostgreSQL restarts it
    const complaints = () => server().log().slice(logged).split(stops).length - 1;
    await eventually('three failed starts of the worker', complaints, (count) => count >= 3, wide);
    expect(await server().value('SELECT count(*) > 0 FROM kept')).toBe(true);
    expect(await server().value('SELECT pg_is_in_recovery()')).toBe(true);
    await repair(`chmod 0700 ${raftState}/raft`, logged);
  });
});
