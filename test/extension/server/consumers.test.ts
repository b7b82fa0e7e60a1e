/** R34, R35: what consumers of logical slots get through a failover. The tests build on each other. */
import { describe, expect, it } from 'vitest';
import { eventually, wide } from '../../support/eventually.js';
import { docker } from '../../support/node-container.js';
import { shareServers } from '../../support/shared-servers.js';
import { streams, type Server } from './server-group.js';
import { SlotConsumer } from './slot-consumer.js';
import {
  alterSystem,
  answers,
  copyOf,
  lost,
  SlotGroup,
  stopSynchronizing,
  suspendSynchronizing,
  waitsForMajority,
} from './slot-group.js';
import { StoppedReceivers } from './stopped-receivers.js';

let site: SlotGroup;
let cdc: SlotConsumer;

shareServers(
  async ({ own }) => {
    site = await SlotGroup.create(['--env', 'PGRAFT_LOGICAL_REPLICATION=on']);
    own(site.group);
    await site.form();
  },
  async () => {
    site.group.revive();
    await site.settle();
  },
);

describe('with pgraft.logical_replication', () => {
  it('R35: the standbys replay the drop of a database while they have temporary copies of its slot', async () => {
    await site.createWithTemporaryCopies('doomed');
    const started = () => site.group.each((server) => server.value('SELECT pg_postmaster_start_time()'));
    const before = await started();
    const resumes = await Promise.all(site.standbys.map(suspendSynchronizing));
    await site.primary.query('DROP DATABASE doomed WITH (FORCE)', [], undefined, wide);
    for (const resume of resumes) await resume();
    await site.settle();
    for (const standby of site.standbys) expect(await standby.value(copyOf('doomed'))).toBe('none');
    expect(await started()).toEqual(before);
  });

  it('a failover slot is copied to both standbys', async () => {
    await site.createSlot('cdc', true);
    cdc = await SlotConsumer.start(site.primary, 'cdc');
    await cdc.gets(await site.insert());
    await site.copied('cdc');
    for (const standby of site.standbys) expect(standby.log()).not.toContain('starting logical decoding');
  });

  it('R34: a standby refuses to decode', async () => {
    const [standby] = site.standbys as [Server];
    const refusal = 'logical decoding is not allowed on a standby';
    const login = ['psql', '-U', 'postgres', '-d', 'dbname=postgres replication=database', '-c', 'IDENTIFY_SYSTEM'];
    expect(standby.attempt(login).stderr).toContain(refusal);
    await expect(standby.query("SELECT * FROM pg_logical_slot_peek_changes('cdc', NULL, NULL)")).rejects.toThrow(
      refusal,
    );
    await expect(standby.query("SELECT pg_create_logical_replication_slot('own', 'pgoutput')")).rejects.toThrow(
      refusal,
    );
  });

  it('R34: the consumer goes on while either standby is stopped', async () => {
    for (const standby of site.standbys) {
      const receivers = StoppedReceivers.at([standby]);
      await cdc.gets(await site.insert());
      // it has not waited for wal_sender_timeout to end that standby's stream
      expect(await site.primary.value(streams)).toBe(2);
      receivers.resume();
    }
  });

  it('R34: it gets no change that the failover takes back, whatever ALTER SYSTEM says and although the worker restarts', async () => {
    await alterSystem(site.primary, "SET synchronized_standby_slots = ''");
    await site.createSlot('plain', false);
    // under a standby's name, which must not make it count as one
    const plain = await SlotConsumer.start(site.primary, 'plain', site.standbys[0]?.applicationName());
    await answers(site.primary, 'SELECT count(*) FROM pgraft_known_slots', 2);
    const acknowledged = await site.insert();
    await site.withholdWal();
    const abandoned = await site.insert('local');
    const end = String(await site.primary.value('SELECT pg_current_wal_flush_lsn()'));
    await plain.senderShows(`flush_lsn >= '${end}' AND sync_state = 'async'`);
    expect(plain.rows()).toContain(abandoned);
    const worker = await site.primary.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'pgraft slots'");
    await site.primary.query('SELECT pg_terminate_backend($1)', [worker]);
    const renewed = `SELECT active_pid <> ${String(worker)} FROM pg_replication_slots WHERE slot_name = 'pgraft_majority'`;
    await answers(site.primary, renewed, true);
    await cdc.senderShows(waitsForMajority);

    docker(['start', (await site.failOver()).hostname]);
    const before = cdc;
    cdc = await SlotConsumer.start(site.primary, 'cdc');
    await cdc.gets(await site.insert());
    expect(await site.primary.value('SELECT count(*) FROM changes WHERE id = $1', [abandoned])).toBe(0);
    expect([...before.rows(), ...cdc.rows()]).toContain(acknowledged);
    expect([...before.rows(), ...cdc.rows()]).not.toContain(abandoned);
  });

  it('R35: the slot without failover is lost, and the rewound server gets a copy of the other', async () => {
    expect(await site.primary.value(lost)).toBe('plain no_failover');
    await site.settle();
    await site.copied('cdc');
    await site.primary.query('DELETE FROM pgraft_lost_slots');
  });

  it('R35: the creation of a slot is answered only when a majority has recorded it', async () => {
    const { primary } = site;
    const resume = await site.withholdWal();
    const command = 'CREATE_REPLICATION_SLOT by_command LOGICAL test_decoding (FAILOVER)';
    const psql = `psql -U postgres -d 'dbname=postgres replication=database' -c '${command}' && echo answered`;
    docker(['exec', '--detach', primary.hostname, 'sh', '-c', `{ ${psql}; } >/tmp/answer`]);
    const bySql = "SELECT pg_create_logical_replication_slot('by_function', 'test_decoding', failover => true)";
    const answered = primary.query(bySql, [], undefined, wide);
    try {
      await answers(primary, "SELECT count(*) FROM pgraft_known_slots WHERE slot_name LIKE 'by%'", 2, wide);
      await answers(primary, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgraftSlotRecord'", 2, wide);
      expect(primary.exec(['cat', '/tmp/answer'])).toBe('');
    } finally {
      resume();
    }
    await answered;
    const look = () => primary.exec(['cat', '/tmp/answer']);
    await eventually('the command to be answered', look, (text) => text.includes('answered'), wide);
  });

  it('R35: so a slot that a failover takes right after that is recorded as lost', async () => {
    for (const standby of site.standbys) await stopSynchronizing(standby);
    await site.primary.query(
      "SELECT pg_drop_replication_slot(slot_name) FROM pgraft_known_slots WHERE slot_name LIKE 'by%'",
    );
    await site.createSlot('young', true);
    await site.failOver();
    await answers(site.primary, lost, 'young not_synchronized');
  });
});
