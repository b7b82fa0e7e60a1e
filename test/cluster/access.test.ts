/** `allowFrom` on a cluster with poolers and TLS, tried by clients at known addresses. The tests follow each other. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProject } from '../support/cluster-project.js';
import { outcomeOf } from '../support/declared-roles.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { ensureImage } from '../support/image.js';
import { addressFormat, docker, run } from '../support/shell.js';

const net = `172.30.${(process.pid % 200) + 20}`;
/** Docker gives the cluster's containers the first addresses, and the gateway the very first. */
const [low, middle] = [`${net}.0/27`, `${net}.96/28`];
const addresses = { near: `${net}.100`, office: `${net}.150`, far: `${net}.200` };

const context = { subnet: `${net}.0/24`, pooler: true, tls: true, backup: true, allowFrom: [middle] };
const roles = {
  shop: {},
  wide: { allowFrom: [middle, addresses.office, 'fd00::/8'] },
  ops: { allowFrom: [addresses.office, low] },
};

const servers = ['primary', 'replica1', 'replica2'];
const ways: Record<string, string> = {
  ...Object.fromEntries(servers.map((name) => [name, `${name}:5432`])),
  session: 'rw:5433',
  pool: 'rw:5432',
  reads: 'ro:5432',
};
const [direct, everyWay] = [servers.join(' '), Object.keys(ways).join(' ')];
const declared = {
  near: { shop: everyWay, wide: everyWay, ops: '' },
  office: { shop: '', wide: direct, ops: direct },
  far: { shop: '', wide: '', ops: '' },
};

let project: ClusterProject;
const passwords = new Map<string, string>();
const clients = new Set<string>();

const start = async () => project.mustStart({}, { deadline: 600_000 });

async function succeeds(script: string, ...args: string[]): Promise<string> {
  const { status, stdout, output } = await project.npm(script, ...args);
  expect(status, output).toBe(0);
  return stdout;
}

const review = async () => (await project.npm('plan')).output.replaceAll(/\s+/g, ' ');

async function addClient(name: string, address: string): Promise<void> {
  const place = ['--name', project.container(`at-${name}`), '--network', project.container('network'), '--ip', address];
  clients.add(name);
  await docker('run', '--detach', '--no-healthcheck', ...place, '--entrypoint', 'sleep', ensureImage(), 'infinity');
}

async function removeClients(names = [...clients]): Promise<void> {
  for (const name of names) {
    await run('docker', ['rm', '--force', '--volumes', project.container(`at-${name}`)]);
    clients.delete(name);
  }
}

const addClients = async () => Promise.all(Object.entries(addresses).map(async (client) => addClient(...client)));

const urlOf = (role: string, way: string) =>
  `postgresql://${role}:${passwords.get(role)}@${project.container(ways[way] ?? '')}/postgres?connect_timeout=20`;

/** The ways by which each role gets in from `client`. Any failure but a refusal by a rule is named too. */
async function waysFrom(client: string, tried = Object.keys(ways)): Promise<Record<string, string>> {
  const script = `for url; do psql -XAtw "$url" -c 'select 1' 2>&1 | tr '\\n' ' '; echo; done`;
  const ofRole = async (role: string) => {
    const urls = tried.map((way) => urlOf(role, way));
    const { stdout } = await run('docker', [
      'exec',
      project.container(`at-${client}`),
      'sh',
      '-c',
      script,
      'sh',
      ...urls,
    ]);
    const outcomes = stdout.trimEnd().split('\n');
    const named = tried.flatMap((way, index) => {
      const said = outcomes[index]?.trim() ?? 'nothing';
      if (/pg_hba.conf rejects|login rejected|outside the cluster's allowFrom/.test(said)) return [];
      return said === '1' ? way : `${way} (${said})`;
    });
    return [role, named.join(' ')] as const;
  };
  return Object.fromEntries(await Promise.all(Object.keys(roles).map(ofRole)));
}

async function whoGetsIn() {
  const entries = Object.keys(addresses).map(async (client) => [client, await waysFrom(client)] as const);
  return Object.fromEntries(await Promise.all(entries));
}

const isHealthy = async () =>
  eventually(
    'a healthy cluster',
    async () => project.npm('status'),
    ({ status }) => status === 0,
    120_000,
  );

const addressOf = async (name: string) => docker('inspect', '--format', addressFormat, project.container(name));

const containerIds = async () => docker('ps', '--quiet', '--filter', `label=pgraft.cluster=${project.prefix}`);

beforeAll(async () => {
  project = await ClusterProject.open({ ...context, roles });
  await start();
  await addClients();
  for (const role of Object.keys(roles)) {
    const url = await succeeds('url', '--role', role, '--database', 'postgres');
    passwords.set(role, /:([^:@]+)@/.exec(url)?.[1] ?? '');
  }
}, 600_000);
showLogsOfFailed(() => project);
afterAll(async () => {
  await removeClients();
  await project.close();
});

describe('declared addresses', { timeout: 600_000 }, () => {
  it('hold at every server, the session address and both pools', async () => {
    expect(await whoGetsIn()).toEqual(declared);
  });

  it('keep url from naming an address that refuses the role', async () => {
    const url = async (role: string, way: string) => project.npm('url', '--role', role, '--database', 'postgres', way);
    const [session, pool, served] = await Promise.all([
      url('ops', '--session'),
      url('ops', '--pooler'),
      url('wide', '--pooler'),
    ]);
    expect([session.status, pool.status, served.status]).toEqual([1, 1, 0]);
    expect(session.output).toContain('the poolers refuse role ops');
  });

  it("admit Docker's machine as the gateway of a declared subnet", async () => {
    const login = { user: 'ops', password: passwords.get('ops'), database: 'postgres' };
    const server = { host: '127.0.0.1', port: project.ports.postgres, ssl: { rejectUnauthorized: false } };
    expect(await outcomeOf({ ...server, ...login }, 'select user')).toBe('ops');
  });

  it('hold after a pooler has got another address, and a client its former one', async () => {
    const former = await addressOf('rw');
    await docker('stop', project.container('rw'));
    await addClient('former', former);
    await docker('start', project.container('rw'));
    await isHealthy();
    expect(await addressOf('rw')).not.toBe(former);
    expect(await waysFrom('former')).toEqual({ shop: '', wide: '', ops: direct });
    expect(await waysFrom('near')).toEqual(declared.near);
    await removeClients(['former']);
  });

  it('hold after a failover', async () => {
    const old = await project.primary();
    await docker('kill', project.container(old));
    await eventually(
      'another primary',
      async () => project.primary(),
      (name) => name !== old,
      60_000,
    );
    await docker('start', project.container(old));
    await isHealthy();
    expect(await whoGetsIn()).toEqual(declared);
  });

  it('hold at a server that has lost its volume, and at recreated poolers', async () => {
    const primary = await project.primary();
    const [standby = '', ...others] = [servers.find((name) => name !== primary) ?? '', 'rw', 'ro'].map((name) =>
      project.container(name),
    );
    await docker('rm', '--force', standby, ...others);
    await docker('volume', 'rm', `${standby}-data`);
    await start();
    expect(await whoGetsIn()).toEqual(declared);
  });

  it('are missed by the status when damaged, and sent again by npm start', async () => {
    const primary = await project.primary();
    const standby = servers.find((name) => name !== primary) ?? '';
    await docker('exec', project.container(standby), 'truncate', '--size=-20', '/var/lib/postgresql/cluster/access');
    await docker('restart', project.container(standby));
    const status = async () => (await project.npm('status')).output.replaceAll(/\s+/g, ' ');
    await eventually('the problem', status, (said) => said.includes(`${standby} admits no client`), 60_000);
    expect(await waysFrom('near', [standby])).toEqual({ shop: '', wide: '', ops: '' });
    await start();
    expect(await waysFrom('near')).toEqual(declared.near);
  });
});

describe('a deploy that moves the default, and deletes the line of ops', { timeout: 600_000 }, () => {
  const moved = { ...context, allowFrom: [addresses.far], roles: { shop: {}, wide: roles.wide } };
  const afterwards = {
    near: { shop: '', wide: direct, ops: '' },
    office: declared.office,
    far: { shop: everyWay, wide: '', ops: '' },
  };

  /** An idle client, which runs one more statement when it is asked to. */
  async function hold(role: string, way: string): Promise<() => Promise<string>> {
    const exec = async (script: string, ...options: string[]) =>
      docker(
        'exec',
        ...options,
        project.container('at-near'),
        'sh',
        '-c',
        script,
        `/tmp/${role}-${way}`,
        urlOf(role, way),
      );
    await exec(`mkfifo $0; exec psql -XAtw "$1" <>$0 >$0.out 2>&1`, '--detach');
    const ask = async (word: string) => {
      await exec(`until [ -p $0 ]; do sleep 0.1; done; echo "select '${word}';" >$0`);
      const isAnswer = (said: string) => said.includes(word) || said.includes('was lost');
      return eventually('an answer', async () => exec('cat $0.out'), isAnswer, 30_000);
    };
    expect(await ask('before')).toBe('before');
    return async () => ((await ask('after')).includes('after') ? `${role} ${way}` : '');
  }

  it('is Careful, replaces no container, and ends just the sessions that are no longer allowed', async () => {
    const held = await Promise.all(
      ['shop', 'wide'].flatMap((role) => Object.keys(ways).map(async (way) => hold(role, way))),
    );
    const before = await containerIds();
    project.configure(moved);
    const reviewed = await review();
    expect((await start()).output).toMatch(/✓ ended .*2 pool clients of shop/);
    const left = await Promise.all(held.map(async (goesOn) => goesOn()));
    expect(left.filter(Boolean)).toEqual(servers.map((server) => `wide ${server}`));
    expect(await containerIds()).toBe(before);
    const ofOps = async () => (await waysFrom('office'))['ops'];
    expect((await ofOps())?.match(/role "ops" is not permitted to log in/g)).toHaveLength(servers.length);
    // it keeps its list, which holds once it has its login back
    await project.sqlAtPrimary('alter role ops login');
    await eventually('the login of ops', ofOps, (open) => open === direct, 60_000);
    expect(await whoGetsIn()).toEqual(afterwards);
    expect(reviewed).toContain('Careful');
    expect(reviewed).toMatch(/allowFrom is narrowed.*allowFrom is widened.*The poolers refuse wide,/);
    expect(reviewed).toMatch(/The deploy ends .*2 pool clients of shop/);
    expect(await review()).toContain('No change');
  });

  it('still holds, also for ops, when the cluster is restored from a backup', async () => {
    await succeeds('backup');
    await removeClients();
    await succeeds('destroy', '--yes');
    const restore = ['pgraft_cluster.mjs', 'restore', '--to', 'latest', '--as', project.prefix];
    const { status, output } = await project.run('node', restore, { deadline: 480_000 });
    expect(status, output).toBe(0);
    await addClients();
    expect(await whoGetsIn()).toEqual(afterwards);
  });

  it('is undone for the default by deleting every line', async () => {
    project.configure({ ...context, allowFrom: undefined });
    // the pools still have sessions of shop, whose line is deleted too
    expect(await review()).toMatch(/Dangerous.*locks out role shop.*allowFrom is widened.* to anywhere/);
    await start();
    await project.sqlAtPrimary('alter role shop login; alter role wide login');
    const look = async () => waysFrom('near');
    const open = await eventually('both logins', look, (seen) => !JSON.stringify(seen).includes('FATAL'), 60_000);
    expect(open).toEqual({ shop: everyWay, wide: direct, ops: '' });
  });
});
