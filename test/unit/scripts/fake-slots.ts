/** Three servers with `logicalReplication`, whose slots a test chooses. Node 1 is the primary until a transfer. */
import type { SqlRow } from '../../../scripts/access/sql.js';
import { fakeLive } from './fake-cluster.js';

export interface FakeSlots {
  /** What differs from a connected failover slot `cdc`, for each slot. */
  readonly slots?: readonly SqlRow[];
  /** The slots of which standby `id` has a copy, so many milliseconds after the beginning. */
  readonly copies?: (id: number, elapsed: number) => readonly string[];
  readonly lost?: readonly SqlRow[];
}

const usual = { name: 'cdc', database: 'app', failover: true, active: true, invalidated: null, lagBytes: '2048' };

export function liveWithSlots({ slots = [{}], copies = () => ['cdc'], lost = [] }: FakeSlots) {
  const transfers: unknown[] = [];
  const { opened } = fakeLive(3, (text, { port }) => {
    const id = port - 5431;
    if (text.includes('"lagBytes"'))
      return slots.map((slot) => ({ ...usual, twoPhase: false, safeBytes: null, ...slot }));
    if (text.includes('and synced')) return copies(id, opened.clock.now() - begun).map((name) => ({ name }));
    if (text.includes('pgraft_lost_slots')) return [...lost];
    if (text.includes('from pg_stat_activity')) return [];
    if (text.includes('as confirming'))
      return [
        { writable: id === (transfers.length === 0 ? 1 : (transfers[0] ?? 2)), synchronous_names: '', confirming: '2' },
      ];
    if (!text.includes('as logical_replication')) return undefined;
    return [{ in_recovery: id !== 1, logical_replication: 'on', written_lsn: '0/1', replayed_lsn: '0/1' }];
  });
  const begun: number = opened.clock.now();
  const { sql: plain } = opened;
  if (plain === undefined) throw new Error('the fake has SQL');
  const sql: typeof plain = {
    ...plain,
    query: async (endpoint, text, options) => {
      if (text.includes('pgraft_transfer_leadership($1)')) transfers.push(options.values?.[0]);
      return plain.query(endpoint, text, options);
    },
  };
  return { live: { ...opened, sql }, transfers, elapsed: () => opened.clock.now() - begun };
}
