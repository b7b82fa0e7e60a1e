/** A switchover also works where the candidate needs the old primary for a majority. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { docker } from '../../support/node-container.js';
import type { WriteLoad } from '../../support/write-load.js';
import { beginLoad, goesOn, nothingLost } from './group-load.js';
import { ServerGroup, type Server } from './server-group.js';
import { serving } from './serving.js';
import { StoppedReceivers } from './stopped-receivers.js';

const transfer = 'SELECT pgraft_transfer_leadership($1)';
const held = 'commits wait meanwhile';
const rounds = 4;

let group: ServerGroup;
let load: WriteLoad;

beforeAll(async () => {
  group = await ServerGroup.create(['primary', 'replica1', 'replica2']);
  await group.form();
});
afterAll(() => {
  group.remove();
});
beforeEach(() => {
  group.showLogsOnFailure();
});

describe('pgraft_transfer_leadership() with one of three servers dead', () => {
  let primary: Server;
  let target: Server;

  const killStandby = async (dead: Server, leader: Server) => {
    docker(['kill', dead.hostname]);
    await eventually(
      'the dead server to be missed',
      () => leader.value('SELECT state FROM pgraft_get_nodes() WHERE node_id = $1', [dead.id]),
      (state) => state === 'unreachable',
      10_000,
    );
  };
  const leads = async (server: Server, standby: Server) => {
    await server.shows({ role: 'primary', writable: true }, 60_000);
    await standby.shows({ role: 'standby' }, 60_000);
    await goesOn(load);
    [primary, target] = [server, standby];
  };

  it('is not called by docker stop, unless the others are a majority', async () => {
    const stoppedPrimary = (server: Server) => {
      const said = server.log().length;
      docker(['stop', server.hostname]);
      const log = server.log().slice(said);
      docker(['start', server.hostname]);
      return log;
    };
    expect(stoppedPrimary(group.primary)).toContain(held);
    const now = await serving(group, 60_000);
    const [dead] = now.standbys as [Server];
    await killStandby(dead, now.primary);
    expect(stoppedPrimary(now.primary)).not.toContain(held);
    docker(['start', dead.hostname]);
    await serving(group, 60_000);
  });

  it(`switches over ${rounds} times of ${rounds} under a write load, and no acknowledged row is lost`, async () => {
    const now = await serving(group, 30_000);
    const [alive, dead] = now.standbys as [Server, Server];
    load = await beginLoad(group);
    await killStandby(dead, now.primary);
    await leads(now.primary, alive);
    for (let round = 0; round < rounds; round += 1) {
      const [old, said] = [primary, primary.log().length];
      expect(await old.value(transfer, [target.id])).toBe(true);
      await leads(target, old);
      expect(old.log().slice(said)).not.toContain('has to be rewound');
    }
    await nothingLost(load, primary);
  });

  it('ends at the candidate also if that dies before its promotion, once it is back', async () => {
    load = await beginLoad(group);
    await goesOn(load);
    // without its role worker it takes the leadership, but is not promoted
    target.exec(['kill', '-STOP', target.workerPid('role')]);
    expect(await primary.value(transfer, [target.id])).toBe(true);
    docker(['kill', target.hostname]);
    await primary.shows({ state: 'candidate', writable: false }, 60_000);
    docker(['start', target.hostname]);
    await leads(target, primary);
    await nothingLost(load, primary);
  });

  it('loses no acknowledged row if the candidate dies while commits are held', async () => {
    load = await beginLoad(group);
    await goesOn(load);
    StoppedReceivers.at([target]);
    const said = primary.log().length;
    const failed = expect(primary.value(transfer, [target.id])).rejects.toThrow();
    await primary.logs(held, said);
    docker(['kill', target.hostname]);
    await failed;
    await primary.shows({ writable: false }, 30_000);
    for (const server of group.servers) docker(['start', server.hostname]);
    const after = await serving(group, 90_000);
    await goesOn(load);
    await nothingLost(load, after.primary);
  });
});
