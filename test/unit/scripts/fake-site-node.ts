/** What the commands in a container of a FakeSite do, by the rules of images/server/node. */
import { parseConfLines } from '../../../cluster/settings/postgres.js';
import { backupPlanFile, settingsFile } from '../../../scripts/access/image/paths.js';
import { lsnOf, positionOf } from '../../../scripts/lib/lsn.js';
import { verifierOf } from '../../../scripts/lib/verifier.js';
import { archiveIn, Failure, type FakeArchive, type FakeServer } from './fake-site.js';
import { dataVersionLines, decideUpgrade } from './fake-site-upgrade.js';
import { signalTest } from '../../../scripts/access/image/volume-reading.js';
import type { FakeWorld } from './fake-world.js';
import { stateLines } from './fakes.js';
import { entry, facts, reloadableFile } from './operations/server-facts.js';

export const passwords = { app: 'of-app', postgres: 'of-postgres' };

/** Seconds since 1970 of the last commit that any follower has replayed. */
export const lastCommit = 1_700_000_000;

export const packages = 'libc6 2.41-12\nlibicu76 76.1-4\npostgresql-17 17.12-0\npostgresql-18 18.7-1';

const verifiers = { app: verifierOf(passwords.app), postgres: verifierOf(passwords.postgres) };

const base64 = (text: string) => Buffer.from(text).toString('base64');

/** @returns the command's output @throws Failure */
export function execute(world: FakeWorld, server: FakeServer, command: readonly string[], input: string): string {
  const words = command.filter((word) => word !== 'env' && !/^PG[A-Z]+=/.test(word));
  const [program = '', option, script = '', , ...args] = words;
  const { files } = server;
  const change = (what: string, effect?: () => unknown) => world.change(server, what, effect);
  if (program === 'pgraft-node') return node(world, server, words.slice(1), input);
  if (words.some((word) => word.includes('RecoveryConflict')))
    return server.follower?.hasReader ? change('end readers', () => (followerOf(server).hasReader = false)) : '';
  if (words.includes('pg_basebackup')) return world.read(server, words.join(' '), () => checksumWarnings(server));
  if (program === 'psql') return words.includes('checkpoint') ? '' : JSON.stringify(factsOf(server));
  if (program === 'cat' && option === settingsFile) return server.reloadable;
  if (program === 'cat' && option === backupPlanFile) return server.backup.replace(/^repo1-.*\n/gm, '');
  if (program === 'vacuumdb') return change(program);
  if (program.endsWith('pg_dumpall')) return '';
  if (program === 'touch') return change('mark as protected', () => files.set(option ?? '', ''));
  if (program === 'rm') return files.has(script) ? change('unmark as protected', () => files.delete(script)) : '';
  const [path = '', value = ''] = args;
  if (script.startsWith('pgraft-node ')) return node(world, server, script.split(' ').slice(1), input);
  if (script.includes('"$1"/*.json')) {
    const records = [...files].flatMap(([name, text]) => (name.startsWith(path) ? text : []));
    const { isConfigured, follower, isDemoted, upgrade } = server;
    const facts = {
      configured: isConfigured,
      following: follower,
      demoted: isDemoted,
      fenced: server.fencedBy,
      upgrade: upgrade?.marked,
    };
    return [...Object.entries(facts).flatMap(([word, fact]) => (fact ? word : [])), ...records].join('\n');
  }
  if (path === settingsFile) {
    if (server.hasDamagedSettings) throw new Failure('');
    return '';
  }
  if (script.includes('preferredPrimary')) return 'no';
  if (path.endsWith('/protected')) return files.has(path) ? 'protected' : '';
  if (path.includes('/records/'))
    return change(`record ${/([a-z-]+)\.json$/.exec(path)?.[1] ?? ''}`, () => files.set(path, input));
  if (path.endsWith('/version'))
    return value === '' ? (files.get(path) ?? '') : change('record version', () => files.set(path, value));
  if (path.endsWith('/verification.json')) return change('verified');
  if (script === signalTest) return world.signals.exec;
  if (script.includes('formation.consumed')) return heldSecrets(server);
  if (script.includes('upgrade/marked')) return dataVersionLines(server);
  if (script.includes('repo-put')) return putInStore(world, server, input);
  if (script.includes('repo-get "$1.demoted"'))
    return world.read(server, 'read the store', () => world.storeFiles.get(`${path}.demoted`) ?? '');
  if (script.includes('for name in $names'))
    return world.read(server, 'list the store', () => `${world.listStore(path).join('\n')}\n`);
  if (script.includes('dpkg-query')) return packages;
  if (script.startsWith('stat --file-system')) return `disk ${world.freeBytes} 1`;
  if (script.includes('state=absent')) return world.read(server, 'dependencies', () => server.dependencies);
  // nothing is outdated or linked twice
  if (script.includes('ask postgres') || script.startsWith('find ')) return '';
  throw world.unknown(command.join(' '));
}

function checksumWarnings({ damaged }: FakeServer): string {
  const warning = (path: string) =>
    `WARNING:  checksum verification failed in file "./${path}", block 3: calculated 1F but expected 2E`;
  return damaged.map(warning).join('\n');
}

function factsOf(server: FakeServer) {
  const { cluster, primary, settings } = server.site;
  const sent = Object.entries(parseConfLines(cluster.reloadable)).map(([name, value]) =>
    entry(name, value, reloadableFile),
  );
  return facts({ standby: primary !== server, files: [...sent, ...settings] });
}

function heldSecrets(server: FakeServer): string {
  if (!server.isConfigured) return '';
  const { site, group } = server;
  const roles = JSON.stringify({ isStandby: site.primary !== server, verifiers });
  const history = [...server.files].find(([name]) => name.endsWith('/passwords.json'))?.[1] ?? '';
  return [
    ...(group === undefined ? [] : ['formation.consumed', 'established']),
    `superuser.password ${base64(passwords.postgres)}`,
    `application.password ${base64(passwords.app)}`,
    `replication.password ${base64(`of-${site.prefix}`)}`,
    `raft.key ${base64(group ?? 'ab'.repeat(32))}`,
    `records/passwords.json ${base64(history)}`,
    ...(server.serves ? [`roles ${base64(roles)}`] : []),
  ].join('\n');
}

function putInStore(world: FakeWorld, server: FakeServer, input: string): string {
  for (const [, name = '', text = ''] of input.matchAll(/^file ([^=]+)=(.*)$/gm))
    world.change(server, `store ${name}`, () => world.storeFiles.set(name, Buffer.from(text, 'base64').toString()));
  return '';
}

/** As `pgbackrest info` prints it. */
export function infoOf({ system, version, backups }: FakeArchive): string {
  const backup = { label: 'F', type: 'full', timestamp: { start: 1, stop: 2 }, info: { size: 1, repository: {} } };
  const status = { message: 'ok', lock: { backup: { held: false } } };
  const db = [{ version, 'system-id': Number(system) }];
  return JSON.stringify([{ backup: Array.from({ length: backups }, () => backup), db, status }]);
}

function node(world: FakeWorld, server: FakeServer, words: readonly string[], input: string): string {
  const [command = '', step = '', ...args] = words;
  const what = words.join(' ');
  const change = (effect?: () => unknown) => world.change(server, what, effect);
  const read = (answer: () => string) => world.read(server, what, answer);
  const archive = () => world.archive(server.archive);
  switch (command) {
    case 'state':
      return read(() => stateOf(world, server));
    case 'position':
      return read(() => positionLines(server));
    case 'secret':
      if (step === 'backup' && server.backup === '') throw new Failure('this server has no backup settings');
      return step === 'backup' ? server.backup : '';
    case 'settings':
      return change(() => Object.assign(server, { reloadable: input, hasDamagedSettings: false }));
    case 'store-passwords':
    case 'keep-recovery-files':
      return change();
    case 'configure':
      return change(() => {
        const { primary } = server.site;
        server.isConfigured = true;
        if (primary !== undefined) Object.assign(server, { system: primary.system, group: primary.group });
      });
    case 'access':
      if (step === 'show') return server.access;
      return change(() => (server.access = step === 'close' ? 'closed\n' : input));
    case 'backup-settings':
      if (server.backup === input) return '';
      return change(() => {
        server.backup = input;
        world.openArchive(server);
      });
    case 'backup':
      return change(() => (archive().backups += 1));
    case 'backups':
      return infoOf(archive());
    case 'upgrade':
      return change(() => {
        decideUpgrade(server, step);
      });
    case 'demotion':
      return step === 'check' ? read(() => '') : change(() => demotion(world, server, step, args));
    case 'fence':
      return change(() => Object.assign(server, { isDemoted: false, fencedBy: undefined }));
    case 'follow':
      if (step === 'set') return change(() => setSource(world, server, input));
      // the fetcher would never confirm it
      if (step === 'poll' && input === '') world.breaches.push('a poll has no input');
      if (step === 'poll' && !server.isRestarting) {
        delete followerOf(server).restart;
        replay(world, server);
      }
      return read(() => followLines(world, server));
    case 'try-backups':
      return world.read(server, `${what} ${/^repo1-s3-key=(.*)$/m.exec(input)?.[1] ?? ''}`, () => '');
    case 'takeover':
      if (server.lacks === undefined) throw new Failure("unknown command 'takeover'");
      if (step === 'measure') server.ownStore = input;
      return read(() => server.lacks ?? '');
    case 'promotion':
      return change(() => promotion(world, server, step, args, input));
    default:
      throw world.unknown(`pgraft-node ${what}`);
  }
}

function stateOf(world: FakeWorld, server: FakeServer): string {
  const { system, group, follower, isDemoted } = server;
  const site = follower === undefined ? isDemoted && 'demoted' : follower.promotion ? 'promoting' : 'following';
  const own = stateLines({
    data: system === undefined ? 'none' : 'present',
    raft: group === undefined ? 'none' : 'present',
    incarnation: group === undefined ? 'none' : 'match',
    configured: server.isConfigured ? 'yes' : 'no',
    formation: group === undefined ? 'none' : 'consumed',
    phase: server.serves ? 'running' : 'waiting',
    system_identifier: system ?? '',
    ...(follower?.restart?.isCrash === true && { reason: 'crashing' }),
    ...(site !== false && { site }),
    ...(server.fencedBy !== undefined && { fenced_by: server.fencedBy }),
  });
  return own + (follower === undefined ? '' : followLines(world, server));
}

function positionLines({ system, term, wal }: FakeServer): string {
  return `data=${system === undefined ? 'none' : 'whole'}\nterm=${term}\nlsn=${lsnOf(wal)}\nraft_term=${term}`;
}

function demotion(world: FakeWorld, server: FakeServer, step: string, [, , to = '']: readonly string[]): string {
  if (step !== 'archive') {
    server.isDemoted = step === 'stop';
    return positionLines(server);
  }
  if (!server.isDemoted) throw new Failure('this server is not demoted');
  const archive = world.archive(server.archive);
  archive.end = Math.max(archive.end, Math.min(server.wal, positionOf(to)));
  return String(server.timeline);
}

function followerOf({ follower }: FakeServer) {
  if (follower === undefined) throw new Failure('this server follows no archive');
  return follower;
}

function replay(world: FakeWorld, server: FakeServer, limit = Infinity): void {
  const { archive, isPaused, hasReader, delay } = followerOf(server);
  if (server.isStuck || isPaused === true || hasReader === true || delay > 0) return;
  server.wal = Math.max(server.wal, Math.min(world.archive(archive).end, limit));
}

function followLines(world: FakeWorld, server: FakeServer): string {
  const { source, archive, delay, copy, fault, problem, notes, isPaused, restart } = followerOf(server);
  const behind = restart === undefined && server.wal < world.archive(archive).end ? 'yes' : undefined;
  const serving = { replayed: lsnOf(server.wal), lag: 0, behind, problem, paused: isPaused ? 'yes' : undefined };
  return Object.entries({
    source,
    archive,
    delay,
    copy,
    timeline: server.timeline,
    fault,
    ...(server.serves && { ...serving, ...(notes ?? { silence: 0 }) }),
  })
    .map(([name, value]) => (value === undefined ? '' : `follow_${name}=${value}\n`))
    .join('');
}

function setSource(world: FakeWorld, server: FakeServer, input: string): string {
  const given = (name: string) => new RegExp(`^${name}=(.*)$`, 'm').exec(input)?.[1] ?? '';
  const [before, archive] = [server.follower, archiveIn(input) ?? ''];
  const isOwnData = before === undefined ? server.system !== undefined : before.promotion !== undefined;
  if (isOwnData && given('replace') !== 'yes') throw new Failure(`its data is no copy of cluster ${given('source')}`);
  const order = {
    source: given('source'),
    archive,
    copy: given('copy'),
    delay: Number(given('delay')),
    secret: given('repo1-s3-key-secret'),
  };
  if (before?.copy === order.copy) {
    server.follower = { ...before, ...order, isPaused: false };
    return '';
  }
  const { system, end } = world.archive(archive);
  Object.assign(server, { follower: order, system, wal: end, group: undefined, backup: '', isDemoted: false });
  server.fencedBy = undefined;
  return before === undefined && isOwnData ? 'restart' : '';
}

function promotion(world: FakeWorld, server: FakeServer, step: string, args: readonly string[], input: string): string {
  if (step === 'seed' && server.seed !== undefined) return server.seed;
  const follower = followerOf(server);
  switch (step) {
    case 'hold':
    case 'resume':
      follower.isPaused = step === 'hold';
      return `${lsnOf(server.wal)}|${lastCommit}|t`;
    case 'find-drop':
      return '';
    case 'end': {
      const [limit = '-'] = args;
      if (follower.promotion === undefined) {
        Object.assign(follower, { isPaused: false, delay: 0, promotion: 'ended' });
        if (limit !== '-') replay(world, server, positionOf(limit));
      }
      return `${server.timeline} ${lsnOf(server.wal)}`;
    }
    case 'seed':
      if (follower.promotion === undefined) throw new Failure('its recovery has not ended');
      follower.promotion = 'seeded';
      return (server.seed = String(server.wal));
    default:
      return join(world, server, input);
  }
}

function join(world: FakeWorld, server: FakeServer, input: string): string {
  const [key = '', token, members = '', way = ''] = input.split('\n');
  const [how, from] = way.split(' ');
  const { site, follower } = server;
  if (how === 'own' && follower?.promotion !== 'seeded') throw new Failure('it has made no seed');
  if (how === 'seed' && follower?.promotion !== 'ended') throw new Failure('its data cannot take a seed');
  if (how === 'seed' && from !== String(server.wal))
    world.breaches.push(`server ${server.id} has the seed of other data`);
  if (how === 'later' && token !== 'none') world.breaches.push(`server ${server.id} could form a second group`);
  if (how === 'clone') server.wal = site.servers.find(({ node }) => node.raftAddress.startsWith(`${from}:`))?.wal ?? 0;
  server.follower = undefined;
  server.joinGroup(key, how === 'later' ? '' : members);
  return '';
}
