/** A role with createRole, against the image's PostgreSQL without a cluster around it. */
import { expect, it } from 'vitest';
import { changesOf } from '../../../scripts/catalog/changes.js';
import { readExisting } from '../../../scripts/catalog/existing.js';
import { worldAfter, worldOf, type World } from '../../../scripts/plan/rights.js';
import { byHand, declare, useCatalogServer } from '../../support/catalog-server.js';

const { query, deploy, ask } = useCatalogServer('catalog-creators');

const denied = expect.stringContaining('permission denied') as string;
const databases = { shop: { owner: 'owner' } };
const creator = { createRole: true, settings: { createrole_self_grant: 'set, inherit' } };
const declaring = (more: object = {}) => ({
  roles: { owner: {}, shop: { ...creator, memberOf: ['owner'] }, web: {}, ...more },
  databases,
});

/** Each as `member group grantor options`. */
function membershipsIn({ roles }: World): string[] {
  return [...roles]
    .filter(([name]) => !name.startsWith('pg_'))
    .flatMap(([name, { memberships }]) =>
      memberships.map(({ group, grantor, options }) => `${name} ${group} ${grantor} ${options.join()}`),
    )
    .sort();
}

/** Deploys, and checks that the review has foreseen every membership. @returns those in `group` */
async function deployAsReviewed(settings: object, group: string): Promise<string[]> {
  const declared = declare(settings);
  const existing = await readExisting(declared, query);
  const foreseen = worldAfter(worldOf(existing), changesOf(declared, existing));
  await deploy(settings);
  const found = membershipsIn(worldOf(await readExisting(declared, query)));
  expect(membershipsIn(foreseen)).toEqual(found);
  return found.filter((line) => line.split(' ')[1] === group);
}

it('keeps the memberships in the roles that it has created, and the grants that it has made with them', async () => {
  await deploy(declaring());
  const migration = `
    create role anon; create role tenant login password '${byHand}' in role anon; grant anon to web;
    create table todos as select 1; grant select on todos to anon; grant connect on database shop to anon; select 'done'`;
  expect(await ask('shop', 'shop', migration)).toBe('done');
  expect(await deploy(declaring())).toEqual([]);
  for (const role of ['web', 'tenant', 'shop'])
    expect(await ask(role, 'shop', 'set role anon; table todos'), role).toBe('1');
  expect(await ask('shop', 'shop', "alter role tenant connection limit 5; select 'done'")).toBe('done');
});

it('has no power over declared roles, app and predefined roles, and loses one that was given by hand', async () => {
  const attempts = ["alter role web password 'x'", 'drop role web', 'grant web to anon', 'grant app to anon'];
  const check = async () => {
    for (const text of [...attempts, 'grant pg_read_all_data to anon', 'grant pgraft_connect to anon'])
      expect(await ask('shop', 'shop', text), text).toEqual(denied);
  };
  await check();
  await query('grant web, app, pg_read_all_data, pgraft_connect to shop with admin true, inherit false, set false');
  expect(await deploy(declaring())).toHaveLength(4);
  await check();
});

it('does not keep what the superuser has granted of a created role', async () => {
  await query('grant anon to owner');
  expect(await deploy(declaring())).toEqual(['owner loses its membership of anon']);
});

it('leaves its grants when it is removed from the code', async () => {
  expect(await deploy({ roles: { owner: {}, web: {} }, databases })).toEqual([]);
  expect(await ask('web', 'shop', 'table todos')).toBe('1');
});

it('refuses to end the membership of a role that is not declared', async () => {
  const cause = 'role shop would lose its admin option on anon, by which tenant is a member';
  await expect(deploy(declaring({ anon: { login: false } }))).rejects.toThrow(cause);
  await expect(deploy(declaring({ shop: { memberOf: ['owner'] } }))).rejects.toThrow(
    `${cause}; revoke that membership, and grant it as the superuser, or declare shop with createRole`,
  );
  await query('revoke anon from tenant granted by shop; grant anon to tenant');
});

it('hands a role over to the deploy when that is declared', async () => {
  const settings = declaring({ anon: { login: false }, web: { memberOf: ['anon'] } });
  expect(await deployAsReviewed(settings, 'anon')).toEqual([
    'tenant anon postgres inherit,set',
    'web anon postgres inherit,set',
  ]);
  expect(await ask('shop', 'shop', 'alter role anon login')).toEqual(denied);
});

it('loses its created roles with createRole', async () => {
  expect(await ask('shop', 'shop', "create role staff; grant staff to web; select 'done'")).toBe('done');
  expect(await deployAsReviewed(declaring({ shop: { memberOf: ['owner'] } }), 'staff')).toEqual([]);
  expect(await ask('shop', 'shop', 'create role another')).toEqual(denied);
});

it('warns of a createRole whose sessions work as another role', async () => {
  expect(
    await deploy(declaring({ shop: { createRole: true, memberOf: ['owner'], settings: { role: 'owner' } } })),
  ).toContain('warning: createRole does nothing for shop, whose sessions work as owner; declare it for owner');
});
