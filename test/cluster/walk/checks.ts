/** What must hold after every step. */
import { eventually } from '../../support/eventually.js';
import { expectWhole } from '../../support/lived-in/check.js';
import { pollArchive } from '../../support/poll-archive.js';
import { awaitHealth } from './advice.js';
import type { Application } from './application.js';
import { awaitArchived } from './archive.js';
import { expectHeartbeats } from './heartbeats.js';
import { expectInForce } from './in-force.js';
import type { Changes, Logins } from './logins.js';
import type { Team } from './team.js';

const deadline = 150_000;

export async function expectAllWell(team: Team, application: Application, logins: Logins, changes: Changes) {
  await awaitHealth(team, team.model.serving);
  await Promise.all([logins.expectAll(changes), application.connect()]);
  await application.awaitWrite();
  const acknowledged = application.acknowledged();
  const flushed = await team.sqlIn('app')('select pg_current_wal_flush_lsn()');
  const hasAll = async (server: string) => {
    const hasReplayed = `select not pg_is_in_recovery() or pg_last_wal_replay_lsn() >= '${flushed}'`;
    // a standby cluster ends its sessions when its source has a new timeline
    const answer = async () => team.sqlIn('app', server)(hasReplayed).catch(String);
    await eventually(`${server} to replay ${flushed}`, answer, (text) => text === 't', deadline);
    await application.expectRows(server, acknowledged);
  };
  await Promise.all([...(await team.servers()).map(hasAll), awaitArchived(team)]);
  await Promise.all([expectInForce(team), expectWhole(team.sqlIn('shop'), { part: 'whole' })]);
  if (team.model.standby !== undefined) {
    const followers = await team.servers(team.standbySite);
    await pollArchive(followers);
    await Promise.all(followers.map(hasAll));
    await awaitHealth(team, team.standbySite);
    await logins.expectReaders();
  }
  await expectHeartbeats(team);
}
