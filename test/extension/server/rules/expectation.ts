/** A standby connects to the server that is being promoted before it may stream from it (wal_receiver.c). */
import { expect, it } from 'vitest';
import { eventually, wide } from '../../../support/eventually.js';
import { raftState, type Server, type ServerGroup } from '../server-group.js';
import { serving } from '../serving.js';

const roleConf = `${raftState}/role.conf`;
const attempts = 10;
const receiverWaits = "SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'walreceiver'";

/** Stop the role worker between the setting with which the receiver connects and the record, if we are fast enough. */
const stopWhenItExpects = (worker: string, postmaster: string, term: number) => `
  until grep 'pgraft.follow_term=' ${roleConf} | grep -qv "pgraft.follow_term=${term}'"; do :; done
  kill -STOP ${worker} && kill -HUP ${postmaster}`;

export function expectation(group: () => ServerGroup): void {
  it('R1: a standby that has connected asks for no WAL before the history entry of the promotion is beside its data', async () => {
    for (let attempt = 1; ; attempt += 1) {
      const { primary, standbys } = await serving(group(), wide);
      const [next, other] = standbys as [Server, Server];
      const { current_term } = await primary.status();
      const history = other.history();
      const logged = other.log().length;
      const worker = other.workerPid('role');
      const script = stopWhenItExpects(worker, other.postmasterPid(), current_term);
      other.exec(['sh', '-c', `(${script}) >/tmp/stopped 2>&1 &`]);
      await primary.query('SELECT pgraft_transfer_leadership($1)', [next.id]);
      try {
        await eventually(
          'its role worker to stand',
          () => other.exec(['ps', '-o', 'stat=', '-p', worker]),
          (s) => s.startsWith('T'),
          wide,
        );
        if (other.history() !== history) {
          expect(attempt).toBeLessThan(attempts);
          continue;
        }
        await next.shows({ role: 'primary' }, wide);
        await eventually(
          'its receiver to wait',
          () => other.value(receiverWaits),
          (seen) => seen === 'PgraftFollow',
          wide,
        );
        expect(other.log().slice(logged)).not.toContain('started streaming');
        expect(other.history()).toBe(history);
        return;
      } finally {
        other.exec(['kill', '-CONT', worker]);
        await serving(group(), wide);
      }
    }
  });
}
