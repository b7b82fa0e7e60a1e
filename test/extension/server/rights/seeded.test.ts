/**
 * Declarations that the seed picks are reviewed and deployed one after the other on one server, with work by hand between.
 * After each, PostgreSQL is asked what every role can do. The page of the roles and the review have to agree with it.
 */
import { expect, it } from 'vitest';
import { shownName, type Catalog } from '../../../../cluster/catalog.js';
import { readExisting } from '../../../../scripts/catalog/existing.js';
import { readOwned } from '../../../../scripts/catalog/owned.js';
import { worldsOf } from '../../../../scripts/plan/catalog.js';
import { demotions } from '../../../../scripts/plan/demotions.js';
import { rightsOf, type World } from '../../../../scripts/plan/rights.js';
import { declare } from '../../../support/catalog-server.js';
import { byDepth } from '../../../support/depth.js';
import { picker } from '../../../support/lots.js';
import { seed } from '../../../support/seed.js';
import { reviewOfCatalogs } from '../../../unit/scripts/plan/reviewed-catalog.js';
import * as moves from './moves.js';
import { deploy, mayConnect, promises, settingsOf, type Cluster, type Role } from './page.js';
import { askRights, asRole, attempt, attemptAll, deployOnServer, query, type Answer } from './server.js';

const declarations = byDepth({ small: 10, full: 200 });

type Answers = ReadonlyMap<string, Answer>;

const declared = (cluster: Cluster) => declare(settingsOf(cluster));

async function reviewed(before: Catalog | undefined, after: Catalog) {
  const both = {
    ...after,
    roles: [...(before?.roles ?? []), ...after.roles],
    databases: [...(before?.databases ?? []), ...after.databases],
  };
  const existing = await readExisting(both, query);
  const planned = { before: before ?? { roles: [], databases: [], drop: [] }, after, hasFailed: false, runs: true };
  const worlds = worldsOf(planned, existing);
  const owned = await readOwned(demotions(...worlds), existing, query);
  return { worlds, ...reviewOfCatalogs(before, after, { existing, owned, obstacles: [] }) };
}

/** Where a real attempt ends otherwise than the page says. In each database one role also logs in for its attempts. */
async function brokenPromises({ cluster, pick }: moves.Turn): Promise<string[]> {
  const roles = cluster.roles.filter(({ exists, kind }) => exists && ['app', 'own', 'bystander'].includes(kind));
  const found = cluster.databases.map(async (database) => {
    const statementsOf = (role: Role) => [...promises(role, database, cluster).keys()];
    const broken = (role: Role, possible: string[] | undefined) => {
      const told = (can: boolean, what: string) => `${role.name} ${can ? 'can' : 'cannot'} ${what} in ${database.name}`;
      if ((possible !== undefined) !== mayConnect(role, database)) return [told(possible !== undefined, 'log in')];
      return [...promises(role, database, cluster)]
        .filter(([statement, may]) => possible?.includes(statement) === !may)
        .map(([statement, may]) => told(!may, statement));
    };
    const chosen = pick(roles);
    const all = await attemptAll(database.name, Object.fromEntries(roles.map((one) => [one.name, statementsOf(one)])));
    return [
      ...roles.flatMap((role) => broken(role, all.get(role.name))),
      ...broken(chosen, await attempt(chosen.name, database.name, statementsOf(chosen))),
    ];
  });
  return (await Promise.all(found)).flat();
}

function expectModelToAgree(world: World, answers: Answers): void {
  for (const { name, becomes, uses, powers, owns } of answers.values()) {
    const model = rightsOf(name, world);
    expect(model.powers.has('superuser'), `${name} can be a superuser`).toBe(powers.includes('superuser'));
    if (powers.includes('superuser')) continue;
    const sorted = (...lists: Iterable<string>[]) => lists.map((list) => [...list].sort());
    expect(sorted(model.becomes.keys(), model.uses.keys(), model.powers.keys(), model.owns), name).toEqual(
      sorted(becomes, uses, powers, owns),
    );
  }
}

/** By role, what it has afterwards and did not have, or could not use for a lock that is gone. */
function gains(field: 'powers' | 'owns', before: Answers, after: Answers): Map<string, string[]> {
  const found = [...after.values()].map(({ name, locks, [field]: has }) => {
    const was = before.get(name);
    const isBack = !locks.includes('login') && was?.locks.some((lock) => !locks.includes(lock)) === true;
    const had = was === undefined || isBack ? [] : was.powers.includes('superuser') ? has : was[field];
    return [name, has.filter((right) => !had.includes(right))] as const;
  });
  return new Map(found.filter(([, gained]) => gained.length > 0));
}

/** Renames a line. The review has to notice, and its advice is followed. @returns what it did */
async function rename(turn: moves.Turn, before: Catalog | undefined): Promise<string> {
  const { cluster, pick, next } = turn;
  // only declared readers and writers follow a database to its new name
  const left = cluster.roles.flatMap(({ line, given }) => (line ? [] : [...given.readOnly, ...given.readWrite]));
  const databases = cluster.databases.filter((one) => one.line !== undefined && !left.includes(one));
  const name = databases.length > 0 && pick([true, false]) ? moves.freeDatabaseName(turn) : undefined;
  const candidates = name === undefined ? cluster.roles.filter(({ line }) => line !== undefined) : databases;
  pick<{ name: string }>(candidates).name = name ?? `role${next()}`;
  const after = declared(cluster);
  const { level, cares } = await reviewed(before, after);
  const sql = /ALTER \w+ ".+?" RENAME TO ".+?"/.exec(cares.join())?.[0] ?? expect.unreachable('no rename is named');
  expect(level).toBe('careful');
  await query(sql);
  expect((await reviewed(before, after)).cares.join()).not.toContain('rename');
  return sql;
}

/** A table of a former owner or member has to be named. At times the advice is followed. @returns how many there are */
async function checkDemotions({ cluster, pick }: moves.Turn, cares: readonly string[], was: Answers, is: Answers) {
  let found = 0;
  for (const database of cluster.databases) {
    for (const role of new Set(database.tables.map(({ owner }) => owner))) {
      const [had, has] = [was, is].map((answers) => answers.get(role.name)?.owns.includes(database.name));
      if (had !== true || has === true) continue;
      found++;
      const place = ` in database ${shownName(database.name)},`;
      const warning = cares.find((care) => care.startsWith(`${role.name} still owns `) && care.includes(place)) ?? '';
      const tables = database.tables.filter(({ owner }) => owner === role);
      expect(warning).toMatch(new RegExp(tables.map(({ schema, name }) => `table ${schema}.${name}`).join('|')));
      const ownsDatabase = cluster.databases.some(({ owner }) => owner === role);
      expect(warning.includes('That also moves database'), warning).toBe(ownsDatabase);
      if (ownsDatabase || pick([true, false])) continue;
      await query(/REASSIGN OWNED BY ".+?" TO ".+?"/.exec(warning)?.[0] ?? '', { database: database.name });
      for (const table of tables) table.owner = database.owner;
    }
  }
  return found;
}

it(
  `the page and the review tell what each role can do after ${declarations} declarations, with seed ${seed}`,
  { timeout: byDepth({ small: 300_000, full: 1_800_000 }) },
  async ({ onTestFailed }) => {
    const history: string[] = [];
    onTestFailed(() => {
      console.error(history.slice(-40).join('\n'));
    });
    let number = 0;
    const turn = { cluster: await moves.firstCluster(), pick: picker(`${seed} rights`), next: () => ++number };
    const { cluster, pick } = turn;
    const play = async (times: number, choices: typeof moves.edits) => {
      for (let time = 0; time < times; time++) history.push(...[(await pick(choices)(turn)) ?? []].flat());
    };
    const seen = { widenings: 0, members: 0, demotions: 0, safe: 0 };
    let before: Catalog | undefined;
    await play(4, [moves.declareRole]);
    await play(2, [moves.declareDatabase]);
    await play(12, moves.edits);

    for (let step = 1; step <= declarations; step++) {
      if (step % 8 === 0) history.push(await rename(turn, before));
      else await play(pick([1, 2, 4]), moves.edits);
      while (JSON.stringify(declared(cluster)) === JSON.stringify(before)) await play(1, moves.edits);
      await play(pick([0, 0, 0, 1]), [moves.tamper]);
      const after = declared(cluster);
      history.push(`DEPLOY ${step}: ${JSON.stringify(settingsOf(cluster))}`);

      const was = await askRights();
      const { worlds, level, cares } = await reviewed(before, after);
      await deployOnServer(settingsOf(cluster), { isProtected: false });
      deploy(cluster);
      const is = await askRights();
      history.push(...cares.map((care) => `  review: ${care}`));

      expectModelToAgree(worlds[0], was);
      expectModelToAgree(worlds[1], is);
      const namedIn = (beginning: string) => {
        const care = cares.find((text) => text.startsWith(beginning)) ?? '';
        const subject = (name: string) => new RegExp(`[:;] ${name}(, which| may| becomes| has)`);
        return [...is.keys()].filter((name) => subject(name).test(care));
      };
      const widened = [...gains('powers', was, is).keys()];
      expect(namedIn('Rights over the whole cluster')).toEqual(widened);
      const members = [...gains('owns', was, is)]
        .filter(([name]) => is.get(name)?.powers.includes('superuser') === false)
        .filter(([name, owns]) => cluster.databases.some((one) => owns.includes(one.name) && one.owner.name !== name))
        .map(([name]) => name);
      expect(namedIn('A member of an owner')).toEqual(members);
      if (widened.length + members.length > 0) expect(['careful', 'dangerous']).toContain(level);
      seen.widenings += widened.length;
      seen.members += members.length;
      seen.safe += Number(level === 'safe');
      seen.demotions += await checkDemotions(turn, cares, was, is);

      await play(2, [moves.createTable]);
      expect(await brokenPromises(turn)).toEqual([]);
      await play(pick([0, 1, 2]), moves.byHand);
      before = after;
    }
    console.log(`seen: ${JSON.stringify(seen)}`);
    // a few declarations need not meet each
    expect(Math.min(...Object.values(seen))).toBeGreaterThanOrEqual(byDepth({ small: 0, full: 3 }));
  },
);

it('names what a demoted role still owns, and the fix ends its rights', async () => {
  const [owner, migrator, database] = ['the "owner"', 'user', "it's"];
  const withMigrator = (line: object) => ({
    roles: { [owner]: {}, [migrator]: line },
    databases: { [database]: { owner } },
  });
  const [member, reader] = [withMigrator({ memberOf: [owner] }), withMigrator({ readOnly: [database] })];
  const owning = async () =>
    (await reviewed(declare(member), declare(reader))).cares.filter((care) => care.includes('still owns'));
  await deployOnServer(member);
  await asRole(migrator, database, 'alter default privileges grant select on tables to app');
  expect(await owning()).toEqual([]);

  await asRole(
    migrator,
    database,
    'create schema s; create table a (); create table s.b (); create domain d int; select lo_create(1)',
  );
  await query(`alter database "${database}" allow_connections false`);
  expect(await owning()).toEqual([expect.stringContaining('user still owns 5 objects in database')]);
  await query(`alter database "${database}" allow_connections true`);
  const [warning = ''] = await owning();
  expect(warning).toMatch(/^user still owns table public\.a, table s\.b, .* and 2 more objects in database "it's"/);

  const { cares } = await reviewed(declare(member), declare(withMigrator({ loginFor: owner })));
  expect(cares).toEqual([expect.stringMatching(/^user still owns table public\.a, .* because it works as "the /)]);

  await deployOnServer(reader);
  const statements = ['table a', 'insert into a default values', 'drop table a'];
  expect(await attempt(migrator, database, statements)).toEqual(statements);
  await query(/REASSIGN OWNED .*(?= there)/.exec(warning)?.[0] ?? '', { database });
  expect(await attempt(migrator, database, statements)).toEqual(['table a']);
});
