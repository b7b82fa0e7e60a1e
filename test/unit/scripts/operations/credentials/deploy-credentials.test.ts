/** The credentials volumes of two sites, through deploys, `follow` and `promote`. Each volume is a directory. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { roleVolume } from '../../../../../cluster/role-credentials.js';
import { credentialsVolume } from '../../../../../cluster/topology.js';
import { Engine } from '../../../../../scripts/access/engine.js';
import { passwordHistory } from '../../../../../scripts/access/held-secrets.js';
import { findTls } from '../../../../../scripts/access/server-tls.js';
import { runArguments } from '../../../../../scripts/access/temporary-container.js';
import { clientIdentity } from '../../../../../scripts/catalog/client-certificate.js';
import { newPassword } from '../../../../../scripts/catalog/passwords.js';
import { clusterDirectory } from '../../../../../scripts/lib/paths.js';
import { verifierOf } from '../../../../../scripts/lib/verifier.js';
import {
  deployCredentials,
  deployRoleCredentials,
} from '../../../../../scripts/operations/credentials/deploy-credentials.js';
import { updateRolePassword } from '../../../../../scripts/operations/credentials/write-credentials.js';
import { steps } from '../../../../../scripts/operations/reconcile/steps.js';
import { renewCredentials } from '../../../../../scripts/operations/recovery/settle-passwords.js';
import { issued } from '../../../../support/certificates.js';
import { passwords } from '../../fake-site-node.js';
import type { Context, FakeSite } from '../../fake-site.js';
import { ok } from '../../fakes.js';
import { twoSites } from '../sites/two-sites.js';

vi.mock('../../../../../scripts/access/server-tls.js', { spy: true });
// the played servers take no certificate
vi.mock('../../../../../scripts/operations/tls/apply.js');

const roles = { web: {} };
const withCertificate = { tls: true, roles: { web: { clientCertificate: true } } };
const login = { role: 'web', database: 'app', uid: process.getuid?.() ?? 0 };

function scene(context: Context) {
  const sites = twoSites(context, context);
  const { world, east, west } = sites;
  vi.mocked(findTls).mockReset();
  const root = join(clusterDirectory('east'), 'volumes');
  mkdirSync(root, { recursive: true });
  vi.spyOn(Engine.prototype, 'runContainer').mockImplementation(async function (this: Engine, container, options) {
    const [, volume] = /^(.+):\/credentials$/.exec(container.volumes?.[0] ?? '') ?? [];
    if (volume === undefined) return this.run(runArguments(container), options);
    mkdirSync(join(root, volume), { recursive: true });
    // only root may give a file to group 0
    const args = container.command.map((word) => word.replace('/credentials', join(root, volume)).replace(':0"', '"'));
    return ok(execFileSync('sh', args, { input: options.input, encoding: 'utf8' }));
  });
  const rows = vi.spyOn(Engine.prototype, 'rows').mockImplementation(async function (this: Engine, args) {
    if (args.some((arg) => /^name=.*-credentials$/.test(arg))) return readdirSync(root).map((name) => [name]);
    const { stdout } = await this.run(args, { deadline: 1_000 });
    return stdout.split('\n').flatMap((line) => (line === '' ? [] : [line.split('\t')]));
  });
  const logins = new Map<FakeSite, { role: string; verifier: string }[]>();
  for (const site of [east, west])
    site.rows.push([/^select rolname as role, .*pg_authid/, () => logins.get(site) ?? []]);
  const create = (site: FakeSite, forCertificate = false) => {
    const { password, verifier } = newPassword(passwords.postgres, 'web', forCertificate);
    logins.set(site, [{ role: 'web', verifier }]);
    return password;
  };
  const step = (name: string, run: () => unknown = () => undefined) => {
    for (const one of steps.filter((each) => each.name === name))
      vi.spyOn(one, 'apply').mockImplementation(async () => Promise.resolve(run()).then(() => []));
  };
  for (const name of ['catalog', 'access', 'certificates']) step(name);
  const deploy = async (site: FakeSite) => {
    await world.hook(site, 'catalog');
    await world.command(site, async (live) => {
      await deployCredentials(site.cluster, live, world.report);
      await deployRoleCredentials(site.cluster, [login], live, world.report);
    });
  };
  const filesIn = (volume: string): Record<string, string> =>
    Object.fromEntries(
      readdirSync(join(root, volume)).map((name) => [name, readFileSync(join(root, volume, name), 'utf8')]),
    );
  const ofWeb = ({ prefix }: FakeSite) => filesIn(roleVolume(prefix, login));
  const ofApp = ({ prefix }: FakeSite) => filesIn(credentialsVolume(prefix));
  return { ...sites, rows, logins, create, step, deploy, ofWeb, ofApp };
}

it.each([
  ['demoted', {}],
  ['fenced', { force: true, fence: true }],
])('a deploy of a %s cluster keeps the secrets, and follow brings those of the source', async (_, request) => {
  const { east, promote, follow, create, deploy, ofWeb, ofApp } = scene({ roles });
  const former = create(east);
  await deploy(east);
  const before = [ofApp(east), ofWeb(east)];
  await promote(request);
  await deploy(east);
  expect([ofApp(east), ofWeb(east)]).toEqual(before);
  expect(ofWeb(east)).toMatchObject({ password: former });
  const password = create(east);
  await follow(east, { allowDangerous: true });
  expect(ofWeb(east)).toMatchObject({ password, url: expect.stringContaining(`//web:${password}@`) as unknown });
});

it('follow completes the volumes of a demoted cluster that got tls and a role with a certificate', async () => {
  const { east, promote, follow, create, deploy, ofWeb, ofApp } = scene({});
  await promote();
  east.redeclare(withCertificate);
  await deploy(east);
  const identity = await issued();
  vi.mocked(findTls).mockResolvedValue({ state: { ...identity, links: 'require', clients: 'allow' }, silent: [] });
  const { key } = await clientIdentity('web', create(east, true));
  await follow(east);
  expect(ofApp(east)).toMatchObject({ 'ca.crt': identity.authority });
  expect(ofWeb(east)).toMatchObject({ 'ca.crt': identity.authority, 'client.key': key });
  expect(ofWeb(east)).not.toHaveProperty('password');
});

it.each([
  ['lacks', false, 'the secret of role web is not known here'],
  ['has with a certificate', true, "clientCertificate of role web differs from the source's data"],
])('promote gives its password to the volume of a role that the source %s', async (_, hasCertificate, warning) => {
  const { world, west, promote, follow, create, step, deploy, ofWeb } = scene({ roles });
  if (hasCertificate) create(west, true);
  await deploy(west);
  expect(world.notes.filter((note) => note.includes('role web'))).toEqual([expect.stringContaining(warning)]);
  await follow(west);
  let password = '';
  step('catalog', () => (password = create(west)));
  await promote();
  expect(ofWeb(west)).toMatchObject({ password, url: expect.stringContaining(`//web:${password}@`) as unknown });
  expect(ofWeb(west)).not.toHaveProperty(['client.key']);
});

it('a cluster that accepts writes refuses a deploy with a password that is not known', async () => {
  const { east, deploy } = scene({ roles });
  await expect(deploy(east)).rejects.toThrow('the credentials were not written: the password of role web');
});

it('a deploy of a standby cluster writes the password of app that fits its data, and else keeps that of the volume', async () => {
  const { world, west, create, deploy, ofApp } = scene({ roles });
  create(west);
  let verifier = verifierOf('rotated');
  west.rows.push([/pg_authid where rolname = 'app'/, () => [{ verifier }]]);
  west.store(passwordHistory, { app: [passwords.app], postgres: [passwords.postgres], others: ['rotated'] });
  await deploy(west);
  expect(ofApp(west)).toMatchObject({ password: 'rotated' });
  verifier = verifierOf('rotated again');
  await deploy(west);
  expect(ofApp(west)).toMatchObject({ password: 'rotated' });
  expect(world.notes).toContainEqual(expect.stringContaining('the secret of role app is not known here'));
});

it('promote warns of a volume whose role has a password that is not known', async () => {
  const { world, west, logins, promote, deploy } = scene({ roles });
  logins.set(west, [{ role: 'web', verifier: verifierOf('by hand') }]);
  await deploy(west);
  await promote();
  expect(world.notes).toContainEqual(expect.stringContaining('might not work: the password of role web is not known'));
});

it('a password that is not known is no warning if the volume has it, or the role has no volume', async () => {
  const { world, east, logins, create, deploy } = scene({ roles });
  const { password } = newPassword('forgotten', 'web');
  create(east);
  await deploy(east);
  await world.command(east, async ({ prefix, docker }) =>
    updateRolePassword({ prefix, ...(await docker.objects(prefix)) }, { role: 'web', password }, docker),
  );
  logins.set(east, [
    { role: 'web', verifier: verifierOf(password) },
    { role: 'other', verifier: verifierOf('by hand') },
  ]);
  await world.command(east, async (live) => renewCredentials(live, undefined, world.report));
  expect(world.notes).not.toContainEqual(expect.stringContaining('credentials volume'));
});

it('the volumes are not listed again for roles that have none', async () => {
  const { world, east, rows, logins, create, deploy } = scene({ roles });
  create(east);
  await deploy(east);
  logins.set(
    east,
    ['one', 'two'].map((role) => ({ role, ...newPassword(passwords.postgres, role) })),
  );
  rows.mockClear();
  await world.command(east, async (live) => renewCredentials(live, undefined, world.report));
  expect(rows.mock.calls.filter(([args]) => args.some((arg) => /^name=.*-credentials$/.test(arg)))).toHaveLength(1);
});

it('a standby cluster that serves no reads is not awaited for its passwords', async () => {
  const { world, west, create, deploy } = scene({ roles });
  create(west);
  await deploy(west);
  for (const server of west.servers) server.system = undefined;
  await world.command(west, async (live) => renewCredentials(live, undefined, world.report, { isFollowing: true }));
  expect(world.notes.at(-1)).toMatch(/former password: no server can be asked for its roles$/);
});
