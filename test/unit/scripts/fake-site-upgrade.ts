/** A major upgrade on a server of a FakeSite, by the rules of images/server/node/upgrades/upgrade.sh. */
import { lsnOf, positionOf } from '../../../scripts/lib/lsn.js';
import { Failure, type FakeServer } from './fake-site.js';

export const upgradedSystem = '8001';

export function dataVersionLines({ system, version, upgrade }: FakeServer): string {
  if (system === undefined) return '';
  if (version === 18) return 'new';
  const marks = [
    ...(upgrade?.marked === undefined ? [] : [`marked ${upgrade.marked}`]),
    upgrade?.isReady ? 'ready' : '',
  ];
  return ['old', ...marks].join('\n');
}

/** `pgraft-node upgrade <command>`. The end of a session is `abandon`. */
export function decideUpgrade(server: FakeServer, command: string): void {
  const isReady = server.upgrade?.isReady === true;
  if (command === 'commit') {
    if (server.version === 17 && !isReady) throw new Failure('this server is not ready for PostgreSQL 18');
    commit(server);
  } else if (command === 'undo' && server.version === 18) throw new Failure('the upgrade is committed here');
  else if (command === 'undo' || !isReady) server.upgrade = undefined;
}

function commit(server: FakeServer): void {
  const [key, , members = ''] = server.upgrade?.group ?? [];
  if (key === undefined) return;
  Object.assign(server, { version: 18, system: upgradedSystem, upgrade: undefined, backup: '' });
  server.joinGroup(key, members);
}

/** A step of a session. @param onArchive the server archives its last WAL @returns its output */
export function takeStep(server: FakeServer, [step, ...args]: readonly string[], onArchive: () => void): string {
  if (step === 'prepare') server.upgrade = { group: args.slice(1) };
  const { upgrade } = server;
  if (upgrade === undefined) throw new Failure('no upgrade is prepared');
  const checkpoint = () => `${server.system ?? ''} ${server.timeline} ${lsnOf(server.wal)} shut down`;
  if (step === 'mark') upgrade.marked = args.join(' ');
  // the main loop starts a server again that has no mark
  if (step === 'stop') upgrade.isStopped = upgrade.marked !== undefined;
  if (step === 'archive') onArchive();
  if (step === 'link') upgrade.isReady = true;
  if (step === 'commit') commit(server);
  if (step === 'level') return checkpoint();
  if (step !== 'catch_up') return '';
  if (!server.isStuck) server.wal = positionOf(args[0] ?? '');
  return `${checkpoint()} in recovery`;
}
