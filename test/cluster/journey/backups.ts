/** The steps that make and restore backups. */
import { expect } from 'vitest';
import { outcomeOf } from '../../support/declared-roles.js';
import { objectsWith } from '../../support/docker-objects.js';
import { expectWhole } from '../../support/lived-in/check.js';
import { docker } from '../../support/shell.js';
import { findLost, rangesQuery, type Range } from '../../support/write-record.js';
import type { Step } from './step.js';

export const restoreDatabase: Step = {
  title: 'backup, backups and restore bring back a dropped table',
  commands: ['backup', 'backups', 'restore'],
  needs: 'serving',
  async take(team) {
    const shop = team.clients.login('shop');
    expect(await outcomeOf(shop, 'create table prices as select 1 as price; table prices')).toBe('1');
    const made = /^Backup (\S+) is made/m.exec(await team.must('backup'))?.[1];
    const listed = await team.type(0, ['backups']);
    expect(listed.stdout).toMatch(new RegExp(`^${String(made)} `, 'm'));
    // a server that cannot list the store warns of that
    expect(listed.stderr).not.toContain(' fork');
    // only the WAL has this
    expect(await outcomeOf(shop, 'update prices set price = 2 returning price')).toBe('2');
    const moment = await team.sql("select to_char(clock_timestamp(), 'YYYY-MM-DD HH24:MI:SS.USOF')");
    expect(await outcomeOf(shop, "drop table prices; select 'dropped'")).toBe('dropped');

    await team.must('restore', '--database', 'shop', '--into', 'shop_before', '--to', moment);
    expect(await outcomeOf({ ...shop, database: 'shop_before' }, 'table prices')).toBe('2');
    expect(await outcomeOf(shop, 'table prices')).toContain('does not exist');
    await expectWhole(team.sqlIn('shop_before'), { part: 'basic', wasLoaded: true, isShared: false });
  },
};

/** The copy is a standalone cluster, the only kind that `destroy` serves. */
export const restoreCopy: Step = {
  title: 'restore makes a copy, which another folder adopts and destroys',
  commands: ['restore', 'adopt', 'destroy'],
  needs: 'serving',
  async take(team) {
    const { app, store } = team.sites;
    const copy = `${app.prefix}-copy`;
    const acknowledged = team.clients.load.acknowledgedWrites();
    // the copy gets the first free ports from a hundred above these
    const { postgresPort, raftPort } = await app.clusterPorts();
    const size = {
      PGRAFT_NODES: '1',
      PGRAFT_POSTGRES_PORT: `${postgresPort - 100}`,
      PGRAFT_RAFT_PORT: `${raftPort - 100}`,
    };
    await store.during(copy, async () => team.type(0, ['restore', '--to', 'latest', '--as', copy], { env: size }));
    const present = JSON.parse(await app.sql(`select json_agg(r) from (${rangesQuery}) r`, copy)) as Range[];
    expect(findLost(acknowledged, present)).toEqual([]);

    app.checkOutAgain();
    const ofCopy = { env: { PGRAFT_PREFIX: copy } };
    const servers = await app.servers(copy);
    expect((await team.type(0, ['adopt'], ofCopy)).stdout).toContain('**No change**');
    expect(await app.servers(copy)).toEqual(servers);
    // destroy refuses while the store is on its network, and a server that stops without the store waits a minute for it
    await docker('stop', ...Object.keys(servers));
    await store.leave(copy);
    await team.type(0, ['destroy', '--yes'], ofCopy);
    expect(await objectsWith(`name=${copy}`)).toEqual([]);
  },
};
