/** Readings of a quiet cluster, to which a test adds its trouble. */
import type { Session, Wait } from '../../../../scripts/diagnose/read-activity.js';
import type { DatabaseReading, Readings, ServerReading } from '../../../../scripts/diagnose/readings.js';

export function session(pid: number, more: Partial<Session> = {}): Session {
  return {
    ...{ pid, type: 'client backend', role: 'app', database: 'shop', application: 'web', state: 'active' },
    ...{ waitEvent: null, statement: `update t set v = ${pid}`, seconds: 90, stateSeconds: 80, heldBack: 7 },
    ...{ connectedAt: '2030-01-01 11:00:00+00', beganAt: '2030-01-01 11:58:30.5+00', isMaintenance: false },
    ...more,
  };
}

export function wait(pid: number, blockers: number[], more: Partial<Wait> = {}): Wait {
  return { pid, blockers, seconds: 30, lock: 'tuple', relation: null, prepared: [], ...more };
}

export function server(more: Partial<ServerReading> = {}): ServerReading {
  return {
    ...{ id: 1, name: 'primary', isPrimary: true, isReportReplica: false, connections: 90, sendsFeedback: false },
    ...{ replaySeconds: null, statementsSchema: 'public', statements: [], databases: [] },
    ...{ sessions: [], waits: [], exclusiveLocks: [], prepared: [], slots: [] },
    ...more,
  };
}

export function standby(more: Partial<ServerReading> = {}): ServerReading {
  return server({ id: 2, name: 'replica1', isPrimary: false, ...more });
}

export function database(more: Partial<DatabaseReading> = {}): DatabaseReading {
  return { name: 'shop', tables: [], counters: [], invalidIndexes: [], unusedIndexes: [], ...more };
}

export function readings(more: Partial<Readings> = {}): Readings {
  const takenAt = '2030-01-01T12:00:00.000Z';
  return { takenAt, servers: [server()], pools: [], databases: [database()], unchecked: [], ...more };
}
