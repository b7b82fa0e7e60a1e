import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { initProject } from '../../../scripts/init/init-project.js';
import type { Flags } from '../../../scripts/init/values.js';
import { messageOf } from '../../../scripts/lib/errors.js';
import { issued } from '../../support/certificates.js';
import { stepsOf } from '../../support/ci-jobs.js';
import { blockIn, blocksIn } from '../../support/page-blocks.js';
import { mustRun } from '../../support/shell.js';
import { run } from './run-program.js';

const example = join(import.meta.dirname, '../../../examples/deploy-from-ci');
const privateKey = await generateIdentity();
const publicKey = await identityToRecipient(privateKey);
const identity = await issued();

const local = { name: 'shop-db' };
const machines = { hosts: 'root@10.0.0.1,root@10.0.0.2,root@10.0.0.3', firewall: '10.0.1.0/24' };
const production = { name: 'shop', ...machines, bucket: 'none' };
const withBucket = { ...production, bucket: 'shop', endpoint: 's3.example.com' };
const everything = { ...withBucket, backend: 'https://state.example.com/', ci: 'github' };

let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'pgraft-init-'));
  write('package.json', '{}');
});
afterEach(() => {
  rmSync(directory, { recursive: true });
});

const init = async (flags: Flags) => initProject(directory, flags);
const read = (path: string) => readFileSync(join(directory, path), 'utf8');
const keyInFile = async () => identityToRecipient(/^AGE-.*/m.exec(read('age-key.txt'))?.[0] ?? '');

function write(path: string, content: string | Buffer): void {
  mkdirSync(dirname(join(directory, path)), { recursive: true });
  writeFileSync(join(directory, path), content);
}

function contents(): Record<string, string> {
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  const isFile = (path: string) => statSync(join(directory, path), { throwIfNoEntry: false })?.isFile() === true;
  return Object.fromEntries(paths.map((path) => [path, isFile(path) ? read(path) : 'no file']));
}

/** Also checks that nothing was written. */
async function refusalOf(flags: Flags): Promise<string> {
  const before = contents();
  const message = await init(flags).then(() => 'no refusal', messageOf);
  expect(contents()).toEqual(before);
  return message;
}

/** Those of the init that asks nothing, in a console block under that heading. */
function flagsIn(page: string, heading: string): Flags {
  const [, line = ''] = / init (--name .*)/.exec(blocksIn(page, heading).join('').replaceAll('\\\n', '')) ?? [];
  const args = line.replaceAll(/(--\w+) +/g, '$1=').split(/ +/);
  return { ...parseArgs({ args, strict: false }).values };
}

describe('what init writes', () => {
  it('is what the first steps show', async () => {
    await init(flagsIn('guide/own-stack.md', 'First steps'));
    expect(Object.keys(contents()).sort()).toEqual([
      '.gitignore',
      'cdktf.json',
      'main.ts',
      'package.json',
      'tsconfig.json',
    ]);
    expect(read('main.ts')).toBe(blockIn('guide/own-stack.md', 'First steps', 'ts'));
    expect(read('cdktf.json')).toBe(blockIn('guide/own-stack.md', 'First steps', 'json'));
    expect(read('cdktf.json')).toBe(readFileSync(join(example, 'cdktf.json'), 'utf8'));
  });

  it('is what the page on production shows', async () => {
    const page = 'guide/production.md';
    await init(flagsIn(page, '1. Write the app'));
    expect(read('main.ts')).toBe(blockIn(page, '1. Write the app', 'ts').replace('age1…', await keyInFile()));
  });

  it("has the machines' SSH targets and addresses, and the clients' networks", async () => {
    await init({
      name: 'shop',
      bucket: 'none',
      hosts: 'deploy@db1:2222=10.1.0.1, 10.1.0.2',
      firewall: '10.2.0.0/16 10.2.3.0/24 10.3.0.7 FD00::/8',
    });
    expect(read('main.ts')).toContain("hosts: { 1: { ssh: 'deploy@db1:2222', address: '10.1.0.1' }, 2: '10.1.0.2' },");
    expect(read('main.ts')).toContain("\n  firewall: ['10.2.0.0/16', '10.3.0.7/32', 'fd00::/8'],\n");
  });

  it('says that the team has a firewall of its own, which then has to close the ports', async () => {
    expect(await init({ ...production, firewall: 'own' })).toContain("Close the cluster's ports");
    expect(read('main.ts')).toContain("\n  firewall: 'own',\n");
  });

  it.each(['backend', 'docker'])('gives the cluster %s an id that no other construct has', async (name) => {
    await init({ name });
    expect(read('main.ts')).toContain(`new PgraftCluster(stack, '${name}-cluster', {\n  prefix: '${name}',\n`);
  });

  it('says backup: false for machines whose user wants no backups', async () => {
    await init(production);
    expect(read('main.ts')).toContain('\n  backup: false,\n');
  });

  it.each(['shop.example.com', 's3.dualstack.eu-west-1.amazonaws.com'])('has the store %s', async (endpoint) => {
    await init({ ...withBucket, endpoint });
    expect(read('main.ts')).toContain(`endpoint: '${endpoint}'`);
  });

  it("has the region of Amazon's endpoint", async () => {
    await init({ ...withBucket, endpoint: 'https://s3.eu-central-1.amazonaws.com/' });
    expect(read('main.ts')).toContain("endpoint: 's3.eu-central-1.amazonaws.com', region: 'eu-central-1' }");
  });

  it("has the example's backend", async () => {
    await init(everything);
    const options = (main: string) => /new HttpBackend\(\w+, \{([^]*?)\}\);/.exec(main)?.[1]?.replaceAll(' ', '');
    expect(options(read('main.ts'))).toBe(options(readFileSync(join(example, 'main.ts'), 'utf8')) ?? 'none');
    expect(read('main.ts')).toContain("const address = 'https://state.example.com/shop';");
  });

  it("has the state in a bucket of the backups' store, with a lock", async () => {
    await init({ ...withBucket, endpoint: 'minio.example.com:9000', region: 'home', backend: 's3://states/' });
    expect(read('main.ts')).toContain(
      "bucket: 'states',\n  key: 'shop.tfstate',\n  region: 'home',\n" +
        "  endpoints: { s3: 'https://minio.example.com:9000' },\n  usePathStyle: true,\n",
    );
    expect(read('main.ts')).toContain("stack.addOverride('terraform.backend.s3.use_lockfile', true);");
  });

  it("addresses the state's bucket at Amazon as the backups do", async () => {
    await init({ ...withBucket, endpoint: 's3.eu-west-1.amazonaws.com', backend: 's3://states' });
    expect(read('main.ts')).toContain("  region: 'eu-west-1',\n");
    expect(read('main.ts')).not.toContain('usePathStyle');
  });

  it("has a copy of the store's CA, for the backups and for the state", async () => {
    write('downloads/ca.crt', identity.authority);
    await init({ ...withBucket, certificate: join(directory, 'downloads/ca.crt'), backend: 's3://states' });
    expect(read('store-ca.pem')).toBe(identity.authority);
    expect(read('main.ts')).toMatch(/customCaBundle: '(\.\.\/){3}store-ca.pem'[^]*certificate: 'store-ca.pem' \}/);
    const again = await init({ ...withBucket, certificate: 'store-ca.pem', backend: 's3://states' });
    expect(again).not.toMatch(/^created/m);
  });

  it("names the variable of the cluster's own heartbeat", async () => {
    await init({ ...production, name: 'shop-db', heartbeat: 'yes' });
    expect(read('main.ts')).toContain("\n  heartbeat: 'SHOP_DB_HEARTBEAT_URL',");
  });

  it.each([
    ['github', '.github/workflows/database.yml'],
    ['gitlab', '.gitlab-ci.yml'],
  ] as const)("has the example's jobs for %s, without staging", async (ci, path) => {
    await init({ ...everything, ci, name: 'shop-production' });
    const secrets = { open: { STATE_READ_PASSWORD: 'r' }, production: { STATE_WRITE_PASSWORD: 'w', SSH_KEY: 'k' } };
    const given = { ...secrets, lock: { stack: 'production', id: '1' } } as const;
    for (const job of ['plan', 'production', 'unlock', 'weekly'] as const)
      expect(stepsOf(ci, job, given, join(directory, path))).toEqual(
        stepsOf(ci, job, given).map((step) => ({
          ...step,
          env: { ...step.env, SHOP_STAGING_HEARTBEAT_URL: undefined },
        })),
      );
    expect(read(path)).not.toMatch(/staging|Copy this|npx (?!--no-install )\S*pgraft/i);
  });

  it('deploys on GitHub from main alone, and waits for no other job', async () => {
    await init(everything);
    const { jobs } = parse(read('.github/workflows/database.yml')) as { jobs: Record<string, object> };
    expect(Object.keys(jobs)).toEqual(['plan', 'comment', 'production', 'unlock', 'weekly']);
    expect(jobs['production']).toHaveProperty('if', expect.stringMatching(/^github.ref == 'refs\/heads\/main' && /));
    expect(jobs['production']).not.toHaveProperty('needs');
  });
});

describe('the private key', () => {
  it.each([
    ['no .gitignore', undefined],
    ['one without a last line end', 'dist'],
    ['one that takes the file back', 'age-key.txt\r\n!*.txt\r\n'],
  ])('is in one file, which only its owner reads and Git ignores, with %s', async (_, ignored) => {
    if (ignored !== undefined) write('.gitignore', ignored);
    const printed = await init(everything);
    const withKey = Object.entries({ ...contents(), printed }).filter(([, text]) => text.includes('AGE-SECRET-KEY'));
    expect(withKey.map(([path]) => path)).toEqual(['age-key.txt']);
    expect(statSync(join(directory, 'age-key.txt')).mode & 0o777).toBe(0o600);
    expect(read('.gitignore').startsWith(ignored ?? '')).toBe(true);
    const secret = ['age-key.txt', '.env', '.pgraft/shop/secrets.json', 'terraform.production.tfstate.backup'];
    await mustRun('git', ['init', '--quiet'], { cwd: directory });
    const { stdout } = await mustRun('git', ['check-ignore', ...secret, 'main.ts'], { cwd: directory });
    expect(stdout.trim().split('\n')).toEqual(secret);
  });

  it('is not made if public keys are given', async () => {
    expect(await init({ ...withBucket, recipients: publicKey })).not.toContain('age-key.txt');
    expect(read('main.ts')).toContain(`recipients: ['${publicKey}']`);
    expect(contents()).not.toHaveProperty(['age-key.txt']);
  });

  it('is taken from the file of age-keygen', async () => {
    write('age-key.txt', `# created: today\r\n${privateKey}\r\n`);
    await init(withBucket);
    expect(read('main.ts')).toContain(publicKey);
  });

  it('stays the same for a user who has taken it away and follows the refusal of main.ts', async () => {
    await init(withBucket);
    const first = await keyInFile();
    rmSync(join(directory, 'age-key.txt'));
    const recipients = /--recipients (age1\w+)/.exec(await refusalOf(everything))?.[1] ?? 'none';
    rmSync(join(directory, 'main.ts'));
    expect(await init({ ...everything, recipients })).not.toContain('age-key.txt');
    expect(read('main.ts')).toContain(`recipients: ['${first}']`);
  });

  it('is not quoted if it is damaged', async () => {
    write('age-key.txt', `${privateKey}Q`);
    expect(await refusalOf(withBucket)).toMatch(/^age-key.txt has no private X25519 key(?!.*AGE-SECRET)/);
  });
});

describe('in a directory that has files', () => {
  it('a second run changes nothing, also after the key was taken away', async () => {
    await init(everything);
    for (const taken of ['nothing', 'age-key.txt']) {
      rmSync(join(directory, taken), { force: true });
      const before = contents();
      expect(await init(everything)).not.toMatch(/^(created|extended)/m);
      expect(contents()).toEqual(before);
    }
  });

  it('a second run writes what is missing, for the same key', async () => {
    await init(withBucket);
    const main = read('main.ts');
    rmSync(join(directory, 'main.ts'));
    const printed = await init(withBucket);
    expect(printed.match(/(?<=^created +)\S+/gm)).toEqual(['main.ts']);
    expect(read('main.ts')).toBe(main);
  });

  it('it keeps a tsconfig.json, and a cdktf.json that runs the app', async () => {
    const own = { 'tsconfig.json': '{}', 'cdktf.json': '{ "app": "node --import tsx main.ts", "projectId": "1" }' };
    for (const [path, text] of Object.entries(own)) write(path, text);
    await init(local);
    expect(contents()).toMatchObject(own);
  });

  it.each([
    ['main.ts', 'mine', 'main.ts exists with other content'],
    ['main.ts/file', '', 'main.ts exists with other content'],
    ['cdktf.json', '{ "app": "npx ts-node app.ts" }', 'cdktf.json exists with other content'],
    ['.github', '', 'database.yml cannot be written, because a file has the name of its folder'],
    ['.gitignore', Buffer.from('\uFEFFdist\r\n', 'utf16le'), '.gitignore is not in UTF-8'],
    ['package.json', Buffer.from('{ "author": "René" }', 'latin1'), 'package.json is not in UTF-8'],
    ['package.json', '{ "a": 1, }', 'package.json is not JSON'],
    ['package.json', '{ "dependencies": [] }', 'at dependencies; correct it'],
  ])('it writes nothing because of %s', async (path, content, cause) => {
    write(path, content);
    expect(await refusalOf(everything)).toContain(cause);
  });

  it.each(['main.ts', 'age-key.txt', '.gitignore'])('it writes through no link at %s', async (path) => {
    symlinkSync('elsewhere', join(directory, path));
    expect(await refusalOf(everything)).toContain(`${path} `);
  });

  it('it needs a package.json', async () => {
    rmSync(join(directory, 'package.json'));
    expect(await refusalOf(local)).toContain('this directory has no package.json');
  });
});

describe('package.json', () => {
  const added = ['"constructs": "^10.4.2"', '"tsx": "4.23.15"'];

  it.each([
    { before: '', indent: '  ', end: '\n', after: '\n' },
    { before: '\uFEFF', indent: '\t', end: '\r\n', after: '\r\n' },
    { before: '', indent: '    ', end: '\n', after: '' },
  ])('keeps its form and its values: %j', async ({ before, indent, end, after }) => {
    const textWith = (...dependencies: string[]) =>
      `${before}{\n>"author": "René",\n>"dependencies": {\n>>${dependencies.join(',\n>>')}\n>},\n>"devDependencies": {\n>>"cdktf": "0.21.0"\n>}\n}`
        .replaceAll('>', indent)
        .replaceAll('\n', end) + after;
    write('package.json', textWith('"zod": "1"'));
    chmodSync(join(directory, 'package.json'), 0o640);
    await init(production);
    const withoutVersions = (text: string) => text.replaceAll(/("(?:constructs|tsx)": )"\^?\d+\.\d+\.\d+"/g, '$1');
    expect(withoutVersions(read('package.json'))).toBe(withoutVersions(textWith('"zod": "1"', ...added)));
    expect(statSync(join(directory, 'package.json')).mode & 0o777).toBe(0o640);
  });
});

describe('a wrong value', () => {
  it.each<[Flags, string]>([
    [{}, "no terminal on which to ask for the cluster's name; give it as in --name shop-db"],
    [{ name: 'Shop' }, '--name "Shop": has capital letters'],
    [{ ...local, hosts: '' }, '--hosts "": no machine'],
    [
      { ...local, hosts: 'root@db1' },
      '"root@db1": db1 is a name, and servers need an IPv4 address; write root@db1=10.0.0.1',
    ],
    [{ ...local, hosts: 'a@10.0.0.1,b@10.0.0.1' }, '--hosts "b@10.0.0.1": 10.0.0.1 is given twice'],
    [{ ...local, hosts: "10.0.0.1';" }, 'not [user@]host[:port]'],
    [{ ...production, hosts: '1=10.0.0.1 2=10.0.0.2' }, 'init numbers the machines itself; write 10.0.0.2 alone'],
    [{ ...local, hosts: production.hosts }, 'or write --bucket none if the data needs no backups'],
    [{ ...production, endpoint: 's3.example.com' }, '--endpoint needs --bucket'],
    [{ ...withBucket, endpoint: 'https://shop.s3.eu-west-1.amazonaws.com' }, 'write s3.eu-west-1.amazonaws.com'],
    [{ ...withBucket, endpoint: 'other.s3.amazonaws.com' }, 'the host of the bucket other, not that of its store'],
    [{ ...withBucket, endpoint: 'shop.fra1.digitaloceanspaces.com' }, 'write fra1.digitaloceanspaces.com'],
    [{ ...withBucket, bucket: 'a.b' }, '--bucket "a.b": has a dot'],
    [{ ...withBucket, bucket: 's3://shop' }, "write the bucket's name alone"],
    [{ ...withBucket, endpoint: 'http://s3' }, 'backups need TLS'],
    [{ ...withBucket, recipients: `${publicKey},age1x` }, '--recipients "age1x": not an X25519 key'],
    [{ ...withBucket, recipients: privateKey }, '--recipients "AGE-SECRET-KEY-…'],
    [{ ...production, firewall: '10.0.1.1/24' }, 'write 10.0.1.0/24'],
    [{ ...production, firewall: 'own,10.0.1.0/24' }, '--firewall "own": not an address'],
    [{ ...local, hosts: production.hosts, bucket: 'none' }, '--hosts needs --firewall'],
    [{ ...production, firewall: '' }, 'no network'],
    [{ ...local, backend: 'gs://state' }, 'neither a bucket nor an HTTP backend'],
    [{ ...production, backend: 's3://state' }, '--backend "s3://state": a bucket in the store of the backups'],
    [{ ...withBucket, backend: 'S3://Shop/' }, 'give the state a bucket of its own'],
    [{ ...withBucket, backend: 's3://shop/state' }, "not a bucket's name alone"],
    [{ ...withBucket, backend: 's3://key:secret@state' }, 'give the login in AWS_ACCESS_KEY_ID'],
    [{ ...everything, ci: 'jenkins' }, 'choose github or gitlab'],
    [{ ...local, bucket: 'shop' }, '--bucket needs --endpoint'],
    [{ ...local, region: 'eu-west-1' }, '--region needs --bucket'],
    [{ ...local, firewall: '10.0.1.0/24' }, '--firewall needs --hosts'],
    [{ ...production, ci: 'github' }, '--ci needs --backend'],
    [{ ...everything, backend: 'local' }, '--ci needs --backend'],
    [{ ...production, certificate: 'ca.pem' }, '--certificate needs --bucket'],
    [{ ...withBucket, certificate: 'ca.pem' }, '--certificate "ca.pem": there is no such file'],
    [{ ...withBucket, certificate: 'package.json' }, 'the file has no certificate'],
  ])('is refused: %#', async (flags, message) => {
    expect(await refusalOf(flags)).toContain(message);
  });

  it("is a CA's file that also has a private key", async () => {
    write('ca.pem', identity.authority + identity.key);
    expect(await refusalOf({ ...withBucket, certificate: 'ca.pem' })).toContain('the file has a private key');
  });

  it("is the heartbeat's URL, which is not repeated", async () => {
    const message = await refusalOf({ ...production, heartbeat: 'https://checks.example.com/hunter2' });
    expect(message).toMatch(/^--heartbeat must be yes or no(?!.*hunter2)/);
  });

  it('is reported with the others, and without the password in it', async () => {
    const message = await refusalOf({ name: '', backend: 'https://deploy:hunter2@state.example.com' });
    expect(message).toMatch(/^--name "": empty.*--backend has a login/);
    expect(message).not.toContain('hunter2');
  });
});

describe('on a terminal', () => {
  async function answer(flags: Flags, ...answers: string[]): Promise<string[]> {
    const asked: string[] = [];
    await initProject(directory, flags, async (question) => {
      const given = answers[asked.push(question) - 1];
      return given === undefined ? Promise.reject(new Error(`no answer to ${question}`)) : Promise.resolve(given);
    });
    expect(asked).toHaveLength(answers.length);
    return asked;
  }

  it('it asks again after a wrong answer, and writes what the flags would', async () => {
    const asked = await answer(
      {},
      'Shop',
      'shop',
      production.hosts,
      production.firewall,
      'shop',
      '',
      's3.example.com',
      '',
      '',
      'local',
      'no',
    );
    expect(asked[1]).toMatch(/^"Shop": has capital letters.*\nWhat is the name/);
    expect(await init(withBucket)).not.toMatch(/^created/m);
  });

  it('it does not ask for what a flag has given', async () => {
    await answer({ ...machines, backend: 'local', heartbeat: 'no' }, 'shop', 'none');
    expect(read('main.ts')).toContain(machines.firewall);
  });

  it('an empty answer leaves out the backups only on this computer', async () => {
    const store = ['shop.s3.example.com', 's3.example.com', '', ''];
    const asked = await answer({ firewall: 'own' }, 'shop', production.hosts, '', 'shop', ...store, '', '');
    expect(asked[3]).toMatch(/^"": empty.*\n.*answer none/);
    expect(asked[5]).toContain('the host of the bucket shop');
    rmSync(join(directory, 'main.ts'));
    await answer({}, 'shop', '', '');
    expect(read('main.ts')).not.toContain('backup');
  });

  it('empty answers give machines a shared state and a heartbeat', async () => {
    await answer({}, 'shop', production.hosts, production.firewall, 'shop', 's3.example.com', '', '', '', '');
    const printed = await init({ ...withBucket, backend: 's3://shop-state', heartbeat: 'yes' });
    expect(printed).not.toMatch(/^(created|Warning)/m);
  });

  it("an empty answer for the clients' networks admits no network, and says so", async () => {
    await answer({ bucket: 'none', backend: 'local', heartbeat: 'no' }, 'shop', production.hosts, '');
    expect(read('main.ts')).toContain("\n  firewall: ['127.0.0.1/32'],\n");
    expect(await init({ ...production, firewall: '127.0.0.1' })).toContain('only clients on the machines can connect');
  });

  it("it asks again for a CA that is missing, and for a state in the backups' bucket", async () => {
    write('ca.pem', identity.authority);
    const given = { ...machines, bucket: 'shop', endpoint: 's3.example.com', region: 'home' };
    const asked = await answer(given, 'shop', 'ca.crt', 'ca.pem', 's3://shop', 's3://states', 'n');
    expect(asked[2]).toMatch(/^"ca.crt": there is no such file/);
    expect(asked[4]).toMatch(/^"s3:\/\/shop": the bucket of the backups/);
    expect(read('main.ts')).toMatch(/bucket: 'states'[^]*certificate: 'store-ca.pem'/);
    expect(read('main.ts')).not.toContain('heartbeat');
  });

  it('without a bucket, the place of the state has to be chosen', async () => {
    const asked = await answer({ firewall: 'own' }, 'shop', production.hosts, 'none', '', 's3://states', 'local', '');
    expect(asked[4]).toMatch(/^"": neither/);
    expect(asked[5]).toContain('there are no backups');
    expect(read('main.ts')).not.toContain('Backend');
  });

  it('it asks nothing if the name is given', async () => {
    expect(await answer(local)).toEqual([]);
  });
});

describe('the next steps', () => {
  it('install with the package manager of the project, and deploy', async () => {
    write('pnpm-lock.yaml', '');
    expect(await init(local)).toMatch(
      /1\. Install.*\n +pnpm install\n2\. .*\n +npx --no-install pgraft-cluster deploy\n/,
    );
  });

  it.each([
    ['pnpm-lock.yaml', 'pnpm'],
    ['yarn.lock', 'yarn'],
    ['package-lock.json', undefined],
  ])('warn of "npm ci" only if that does not read %s', async (lock, manager) => {
    write(lock, '');
    expect(/^Warning: .*"npm ci".* uses (\w+)/m.exec(await init(everything))?.[1]).toBe(manager);
  });

  it('name what the workflow needs of the runners and the backend', async () => {
    expect(await init(everything)).toMatch(/runners can reach the machines by SSH[^]*"review".*"deploy"[^]*Commit/);
  });

  it('name what a cluster on machines lacks', async () => {
    expect(await init({ ...production, hosts: '10.0.0.1' })).toMatch(
      /fewer than three[^]*no backups[^]*without a heartbeat[^]*a file on this computer/,
    );
  });

  it('lead from the buckets and the check to a deploy with all its variables, and end with the drill', async () => {
    const printed = await init({ ...withBucket, backend: 's3://states', heartbeat: 'yes' });
    expect(printed).toMatch(/Create the bucket shop [^]*Create the bucket states [^]*Create a check/);
    expect(printed.match(/(?<=^ +)(export|npx) .*/gm)).toEqual([
      'npx --no-install pgraft-cluster provision',
      'export PGRAFT_S3_KEY=… PGRAFT_S3_SECRET=… AWS_ACCESS_KEY_ID=… AWS_SECRET_ACCESS_KEY=… SHOP_HEARTBEAT_URL=…',
      'npx --no-install pgraft-cluster deploy',
      'npx --no-install pgraft-cluster drill --faults --reboot',
    ]);
  });

  it('name no drill that the cluster would refuse', async () => {
    expect(await init(local)).toMatch(/ drill --faults\n/);
    rmSync(join(directory, 'main.ts'));
    expect(await init({ ...production, hosts: '10.0.0.1,10.0.0.2' })).not.toContain('drill');
  });

  it('name the key, and a tarball that CI would not find', async () => {
    write('package.json', '{ "dependencies": { "pgraft-cluster": "file:../pgraft-cluster-0.4.0.tgz" } }');
    expect(await init(everything)).toMatch(/Copy age-key.txt to a safe place[^]*\.tgz file into this directory/);
  });
});

it('in a checkout, init says where to run it', async () => {
  expect(await run('init', ['--name', 'shop'])).toEqual({
    status: 1,
    output: expect.stringContaining('install the package in another directory') as string,
  });
});
