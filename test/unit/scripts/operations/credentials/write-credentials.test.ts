import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, it, vi } from 'vitest';
import type { Machine } from '../../../../../cluster/hosts.js';
import type { Docker } from '../../../../../scripts/access/docker.js';
import type { Engine } from '../../../../../scripts/access/engine.js';
import { serverLines } from '../../../../../scripts/state/tls-state.js';
import { serverText } from '../../../../../scripts/operations/access/send.js';
import { writeLogins } from '../../../../../scripts/operations/credentials/write-credentials.js';
import { issued } from '../../../../support/certificates.js';
import { container, fakeDocker, fakeEngine, ok } from '../../fakes.js';
import { declared, newHome } from '../tls/world.js';

let home: string;

beforeEach(() => {
  home = newHome();
});

/** An engine whose credentials volume is the directory `name`. */
function engineWith(name: string, machine?: Machine): Engine {
  const engine = Object.assign(
    fakeEngine(() => ''),
    { machine },
  );
  mkdirSync(join(home, name));
  vi.spyOn(engine, 'runContainer').mockImplementation(async ({ command }, { input }) => {
    const args = command.map((word) => word.replace('/credentials', join(home, name)));
    return Promise.resolve(ok(execFileSync('sh', args, { input, encoding: 'utf8' })));
  });
  return engine;
}

const ofApp = (password: string) => [{ volume: 'volume', role: 'app', database: 'app', password }];

function filesIn(volume: string): Record<string, string> {
  const names = readdirSync(join(home, volume)).sort();
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(home, volume, name), 'utf8')]));
}

it('has the URLs of the poolers in the volume only while there are poolers', async () => {
  const docker: Docker = { ...fakeDocker([], () => ok()), engines: [engineWith('volume')] };
  const password = String.raw`a\n%s`;
  await writeLogins(declared({}), ofApp(password), docker);
  expect(Object.keys(filesIn('volume'))).toEqual(['password', 'pooler_url', 'session_url', 'url']);
  await writeLogins(declared({ pooler: false }), ofApp(password), docker);
  expect(filesIn('volume')).toEqual({ password, url: expect.any(String) as unknown });
});

it("gives each machine the CA, the servers' addresses and its own poolers", async () => {
  const identity = await issued();
  const servers = fakeDocker([container(1)], () =>
    ok(serverLines({ ...identity, links: 'require', clients: 'require' })),
  );
  const cluster = declared({ hosts: { 1: 'root@10.0.0.1', 2: 'root@10.0.0.2' }, postgresPort: 5500 });
  const [first, second] = cluster.machines ?? [];
  const docker: Docker = { ...servers, engines: [engineWith('one', first), engineWith('two', second)] };
  await writeLogins(cluster, ofApp('x'), docker);
  const options = 'sslmode=verify-full&sslrootcert=/run/db/ca.crt';
  expect(filesIn('one')).toEqual({
    'ca.crt': identity.authority,
    password: 'x',
    url: `postgresql://app:x@10.0.0.1:5500,10.0.0.2:5500/app?target_session_attrs=read-write&connect_timeout=2&${options}`,
    session_url: `postgresql://app:x@pgraft-rw:5433/app?${options}`,
    pooler_url: `postgresql://app:x@pgraft-rw:5432/app?${options}`,
  });
  expect(filesIn('two')).toEqual(filesIn('one'));
});

it('leaves out the URLs of the poolers for a role that they refuse', async () => {
  const policy = { roles: [{ name: 'ops', allowFrom: ['10.0.0.1/32'] }] };
  const servers = fakeDocker([container(1)], () => ok(serverText({ revision: 1, policy }, undefined)));
  const docker: Docker = { ...servers, engines: [engineWith('volume')] };
  const filesOf = async (role: string) => {
    await writeLogins(declared({ tls: false }), [{ volume: 'volume', role, database: 'app', password: 'x' }], docker);
    return Object.keys(filesIn('volume'));
  };
  expect(await filesOf('web')).toEqual(['password', 'pooler_url', 'session_url', 'url']);
  expect(await filesOf('ops')).toEqual(['password', 'url']);
});
