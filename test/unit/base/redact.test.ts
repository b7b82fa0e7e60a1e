/** Each secret here has the word MARK, which no log and no error may repeat. */
import { describe, expect, it, vi } from 'vitest';
import { parseEnvText } from '../../../base/env-syntax.mjs';
import { shownArgument, shownValue, withoutCredentials } from '../../../base/redact.mjs';
import { SetupError } from '../../../base/setup-error.mjs';
import { checkSettings, SettingsError } from '../../../cluster/settings/checks.js';
import { settingNames, variableOf } from '../../../cluster/settings/schema.js';
import { parseSettings } from '../../../cluster/settings/sources.js';
import { readFlags } from '../../../scripts/init/values.js';
import { messageOf, UserError } from '../../../scripts/lib/errors.js';
import { logRedactor } from '../../../scripts/plan/redact.js';
import { readPrivateKeys } from '../../../scripts/state/age-keys.js';
import { knownSecrets } from '../../../scripts/state/secrets.js';

const pem = (lineEnd: string) =>
  ['-----BEGIN PRIVATE KEY-----', 'MARK+/'.repeat(10), 'MARK==', '-----END PRIVATE KEY-----'].join(lineEnd);

/** Their form alone shows that they are secrets. */
const keysAndLogins = [
  'postgres://shop:ab/MARK@db/shop',
  'postgres://shop:a@b:MARK@db/shop',
  'postgres://shop@server:MARK@db/shop',
  'redis://:MARK@cache:6379',
  'ssh://root:MARK@10.0.0.1',
  'https://MARK@git.example.com/team/shop',
  'https://store.example.com/a.deb?X-Amz-Credential=MARK&X-Amz-Signature=MARK',
  'AGE-SECRET-KEY-1MARK',
  pem('\n'),
  pem(' '),
  pem('\\n'),
  pem('\n').slice(0, -25),
  `LS0tLS1CRUdJTiBQUklWQVRFIEtFWS0tLS0tCMARK`,
];

const assignments = [
  'DB_PASS=MARK',
  'PGPASS=MARK',
  'MYSQL_PWD=MARK',
  'SHOP_HEARTBEAT_URL=https://ping.example.com/MARK',
  'PGRAFT_S3_KEY=MARK',
  '+ "DB_PASSWORD=correct MARK staple",',
  '+ "DB_PASSWORD=a \\"b\\" MARK" -> "DB_PASSWORD=c MARK",',
  "docker run -e 'DB_PASSWORD=correct MARK staple' shop",
  '+ config = "{\\"password\\":\\"correct MARK\\"}"',
  '+ "x-api-key" = "a MARK"',
  'Authorization: Bearer MARK',
  '{"dbPass": "a MARK", }',
  "{'secret': 'a MARK'}",
  '{"password": "no end MARK',
];

const bareLogins = ['jo:MARK@registry.example.com/team', 'jo@example.com:a/MARK@registry', 'root:MARK@10.0.0.1:22'];

function messageFrom(work: () => unknown): string {
  try {
    work();
    return '';
  } catch (error) {
    if (error instanceof SettingsError || error instanceof UserError) return error.message;
    throw error;
  }
}

describe("a deploy's log", () => {
  const logged = (text: string) => {
    const logLine = logRedactor();
    return text
      .split('\n')
      .map((line) => logLine(line, []))
      .join('\n');
  };

  it.each([
    ...keysAndLogins,
    ...assignments,
    ...bareLogins,
    '  + DB_PASSWORD=correct MARK staple',
    '      password: correct MARK staple',
    '  + name  = "DB_PASSWORD"\n  + value = "MARK"',
    '  + name  = "TOKEN"\n  + value = <<-EOT\n    MARK\n  EOT',
  ])('hides %j', (text) => {
    expect(logged(text)).not.toContain('MARK');
  });

  it.each([
    '+ image = "localhost:5000/team/pgraft@sha256:0a1b"',
    '+ url = "postgresql://app@10.0.0.1:5432,10.0.0.2:5432/app?sslmode=verify-full"',
    '+ hosts = "root@10.0.0.1:22,root@10.0.0.2:22"',
    '+ password = (sensitive value)',
    '+ token = (known after apply)',
    '+ name  = "PORT"\n+ value = "80"',
    'the check did not pass: bypassRls = true, bypass=on',
  ])('keeps %j', (text) => {
    expect(logged(text)).toBe(text);
  });

  it('knows the secrets that only a variable has', () => {
    vi.stubEnv('SHOP_HEARTBEAT_URL', 'https://ping.example.com/MARK');
    vi.stubEnv('PGRAFT_S3_SECRET', 'the MARK secret');
    const line = logRedactor()('called https://ping.example.com/MARK with the MARK secret', knownSecrets('absent'));
    vi.unstubAllEnvs();
    expect(line).toBe('called (hidden) with (hidden)');
  });
});

it.each([...keysAndLogins, ...assignments])('the text of a plan hides %j', (text) => {
  expect(withoutCredentials(text)).not.toContain('MARK');
});

describe('an error', () => {
  it.each(keysAndLogins)('of any kind hides %j', (secret) => {
    const text = `${secret}: there is no such file`;
    const errors = [new UserError(text), new SetupError(text, 'make it'), new SettingsError([text])];
    for (const message of [...errors.map((error) => error.message), messageOf(new Error(text))]) {
      expect(message).not.toContain('MARK');
      expect(message).toContain(' there is no such file');
    }
  });

  it.each([
    'secrets.json: permission denied',
    'set PGRAFT_S3_SECRET=… and PGRAFT_AGE_KEY: give the line that begins with AGE-SECRET-KEY-1, or a path',
  ])('keeps the words of %j', (text) => {
    expect(new UserError(text).message).toBe(text);
  });

  const values = [...keysAndLogins, ...assignments, ...bareLogins, 'jo:a MARK b@registry', '{"s3": {"key": "MARK",}}'];
  /** Their messages also quote the wrong words one by one, and a word alone does not show that it is a secret. */
  const lists = [
    'hosts',
    'packages',
    'preloadLibraries',
    'allowFrom',
    'firewall',
    'locales',
    'dropDatabases',
    'reportReplicas',
  ];

  it.each(values)('about any setting or flag of init hides %j', (value) => {
    const names = settingNames.filter((name) => !lists.includes(name) || !/[\s,]/.test(value));
    const messages = [
      ...names.map((name) => messageFrom(() => parseSettings({ environment: { [variableOf(name)]: value } }))),
      ...settingNames.map((name) => messageFrom(() => checkSettings({ [name]: value }, 'the code'))),
      ...['name', 'bucket', 'endpoint', 'region', 'ci'].map((flag) => messageFrom(() => readFlags({ [flag]: value }))),
    ];
    expect(messages.filter((message) => message !== '').length).toBeGreaterThan(settingNames.length);
    expect(messages.filter((message) => message.includes('MARK'))).toEqual([]);
  });

  const s3 = { bucket: 'shop', endpoint: 's3.example.com' };

  it.each([
    [{ backup: { s3: { ...s3, key: 'MARK', secret: 'MARK' } } }, '"bucket":"shop"'],
    [{ backup: { s3: { ...s3, endpoint: 'https://AKIA:a/MARK@s3.example.com' } } }, '@s3.example.com'],
    [{ roles: { web: { password: 'a "MARK"' } } }, '"password":"(hidden)"'],
    [{ roles: { token_service: { readOnly: 7 } } }, '"readOnly" = 7'],
    [{ hosts: { 1: { ssh: 'root:MARK@10.0.0.1' } } }, '"root:(hidden)@10.0.0.1"'],
    [{ postgresSettings: { 'app.api_key': ['MARK'] } }, 'postgresSettings "app.api_key"'],
    [{ postgresSettings: { primary_conninfo: 'host=db password=MARK' } }, 'host=db password=(hidden)'],
    [{ tls: { certificate: 'a.crt', key: pem('\n') } }, 'not its contents'],
    [{ heartbeat: 'https://ping.example.com/MARK' }, 'put the URL into that variable'],
    [{ imageRepository: 'jo:MARK@registry.example.com/team' }, '"jo:(hidden)@registry.example.com/team"'],
  ])('about %j still says what is wrong', (props, says) => {
    const message = messageFrom(() => checkSettings(props, 'the code'));
    expect(message).toContain(says);
    expect(message).not.toContain('MARK');
  });

  it.each(['MARK', 'PGRAFT_S3_SECRET MARK', 'PING https://ping.example.com/MARK', 'A="x"MARK', `KEY=${pem('\n')}`])(
    'about .env repeats nothing of %j',
    (text) => {
      const { mistakes } = parseEnvText(text);
      expect(mistakes[0]).toMatch(/^line \d/);
      expect(mistakes.join()).not.toContain('MARK');
    },
  );

  it('hides a key that was given in place of its path', () => {
    vi.stubEnv('PGRAFT_AGE_KEY_FILE', pem('\n'));
    const message = messageFrom(readPrivateKeys);
    vi.unstubAllEnvs();
    expect(message).toMatch(/^PGRAFT_AGE_KEY_FILE = "\(hidden\)": /);
  });

  it('hides a password before it shortens the argument', () => {
    expect(shownArgument(`postgres://shop:${'MARK'.repeat(20)}@db/shop`)).toBe('postgres://shop:(hidden)@db/shop');
  });
});

it('hides within a line of a megabyte, which a plan may have', () => {
  for (const filler of ['a', 'a.', 'a:', '"a', 'a '])
    expect(shownValue('', `${filler.repeat(500_000)} token=MARK`)).toMatch(/token=\(hidden\)$/);
});
