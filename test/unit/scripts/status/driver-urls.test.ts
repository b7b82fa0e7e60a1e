import { describe, expect, it } from 'vitest';
import {
  authorityVariableOf,
  driverUrl,
  drivers,
  plainUrl,
  takesSeveralHosts,
  takesUserTimeout,
  type Driver,
} from '../../../../scripts/status/driver-urls.js';

const endpoints = [
  { host: '127.0.0.1', port: 5432 },
  { host: '::1', port: 5433 },
];
const target = { endpoints, session: 'read-write', password: 'a/b' } as const;
const usual = 'postgresql://app:a%2Fb@127.0.0.1:5432,[::1]:5433/app?target_session_attrs=read-write&connect_timeout=2';
const inQuery = 'app:a%2Fb@/app?host=127.0.0.1,::1&port=5432,5433&target_session_attrs=read-write';
const libpqKeepalive = 'keepalives_idle=5&keepalives_interval=1&keepalives_count=5';
/** Any other driver would refuse these options, or send them to the server. */
const keepalives: Partial<Record<Driver, string>> = {
  ...{ libpq: libpqKeepalive, psycopg: libpqKeepalive, django: libpqKeepalive, sqlalchemy: libpqKeepalive },
  rails: libpqKeepalive,
  pdo: libpqKeepalive.replaceAll('&', ';'),
  postgres: 'keep_alive=5',
  jdbc: 'tcpKeepAlive=true',
  npgsql: 'Tcp Keepalive=true;Tcp Keepalive Time=5;Tcp Keepalive Interval=1',
};

function separatorAfter(driver: Driver, text: string): string {
  return ['npgsql', 'pdo'].includes(driver) ? ';' : text.includes('?') ? '&' : '?';
}

function keptAlive(driver: Driver, text: string): string {
  return [text, keepalives[driver] ?? []].flat().join(separatorAfter(driver, text));
}

function withoutKeepalive(driver: Driver, text: string): string {
  return text.slice(0, text.length - keptAlive(driver, '').length);
}

describe('the connection URL of', () => {
  it.each<[Driver, string]>([
    ['libpq', usual],
    ['psycopg', usual],
    ['pgx', usual],
    ['asyncpg', 'postgresql://app:a%2Fb@127.0.0.1:5432,[::1]:5433/app?target_session_attrs=read-write'],
    ['postgres', usual.replace('read-write', 'primary')],
    [
      'lib/pq',
      'postgresql://app:a%2Fb@/app?host=127.0.0.1,::1&port=5432,5433&target_session_attrs=read-write&connect_timeout=2&sslmode=disable',
    ],
    ['node-postgres', 'postgresql://app:a%2Fb@127.0.0.1:5432/app'],
    ['prisma', 'postgresql://app:a%2Fb@127.0.0.1:5432/app'],
    ['django', `postgresql://${inQuery}&connect_timeout=2`],
    ['sqlalchemy', `postgresql://${inQuery}&connect_timeout=2`],
    ['sqlalchemy-asyncpg', `postgresql+asyncpg://${inQuery}`],
    [
      'rails',
      'postgresql:app?username=app&password=a%2Fb&host=127.0.0.1,::1&port=5432,5433&target_session_attrs=read-write&connect_timeout=2',
    ],
    ['pdo', 'pgsql:host=127.0.0.1,::1;port=5432,5433;dbname=app;user=app;password=a/b;target_session_attrs=read-write'],
    [
      'jdbc',
      'jdbc:postgresql://127.0.0.1:5432,[::1]:5433/app?user=app&password=a%2Fb&targetServerType=primary&hostRecheckSeconds=1&connectTimeout=2',
    ],
    [
      'npgsql',
      'Host=127.0.0.1:5432,[::1]:5433;Username=app;Password=a/b;Database=app;Target Session Attributes=read-write;Host Recheck Seconds=1;Timeout=2',
    ],
  ])('%s', (driver, url) => {
    expect(driverUrl(driver, target)).toBe(keptAlive(driver, url));
  });

  it('an unknown driver has no option that it might send to the server', () => {
    expect(plainUrl(target)).toBe(usual);
  });

  it('psycopg has tcp_user_timeout, in milliseconds, if it is asked for', () => {
    expect(driverUrl('psycopg', { ...target, tcpUserTimeout: 10 })).toBe(
      `${usual}&${libpqKeepalive}&tcp_user_timeout=10000`,
    );
  });

  it.each(['rails', 'pdo'] as const)('%s takes tcp_user_timeout too', (driver) => {
    expect(takesUserTimeout(driver)).toBe(true);
    expect(driverUrl(driver, { ...target, tcpUserTimeout: 10 })).toMatch(/[&;]tcp_user_timeout=10000$/);
  });

  it('every driver leads to standbys, too', () => {
    for (const driver of drivers.filter(takesSeveralHosts)) {
      expect(driverUrl(driver, { ...target, session: 'prefer-standby' })).toMatch(/prefer-standby|preferSecondary/);
    }
  });

  it('a cluster whose ports are not published has none', () => {
    expect(() => driverUrl('libpq', { ...target, endpoints: [] })).toThrow('no server publishes its port');
  });
});

describe.each(['session', 'pool'] as const)('the connection URL of the %s address', (address) => {
  const plain = 'postgresql://app:a%2Fb@[::1]:5433/app';
  const npgsql = 'Host=[::1]:5433;Username=app;Password=a/b;Database=app';
  const special: Partial<Record<Driver, string>> = {
    'lib/pq': `${plain}?sslmode=disable`,
    'sqlalchemy-asyncpg': 'postgresql+asyncpg://app:a%2Fb@[::1]:5433/app',
    jdbc: 'jdbc:postgresql://[::1]:5433/app?user=app&password=a%2Fb&targetServerType=primary&hostRecheckSeconds=1&connectTimeout=2',
    pdo: 'pgsql:host=::1;port=5433;dbname=app;user=app;password=a/b',
    npgsql,
  };

  it.each(drivers)('for %s', (driver) => {
    expect(driverUrl(driver, { ...target, address, endpoints: endpoints.slice(1) })).toBe(
      keptAlive(driver, special[driver] ?? plain),
    );
  });
});

describe('the connection string of Npgsql', () => {
  const oneServer = { ...target, endpoints: endpoints.slice(0, 1) };

  it.each(['read-write', 'prefer-standby'] as const)('asks one server for no role: %s', (session) => {
    expect(driverUrl('npgsql', { ...oneServer, session })).toBe(
      keptAlive('npgsql', 'Host=127.0.0.1:5432;Username=app;Password=a/b;Database=app'),
    );
  });

  it.each([
    ['a;Host=b', '"a;Host=b"'],
    ['say "a"', '"say ""a"""'],
    ["'a'", `"'a'"`],
    ['=a', '"=a"'],
    [' a', '" a"'],
    ['a ', '"a "'],
    ['a b=', 'a b='],
  ])('has the password %j as %s', (password, written) => {
    expect(driverUrl('npgsql', { ...oneServer, password })).toContain(`;Password=${written};Database=app`);
  });
});

describe('the data source name of PDO', () => {
  it.each([
    ['a b', "'a b'"],
    ['a=b', "'a=b'"],
    ["it's", "'it\\'s'"],
    ['a\\', "'a\\\\'"],
    ['', "''"],
  ])('has the password %j as %s', (password, written) => {
    expect(driverUrl('pdo', { ...target, password })).toContain(`;password=${written};target_session_attrs=`);
  });

  it('refuses a semicolon, which PDO would read as a space, and does not repeat the value', () => {
    expect(() => driverUrl('pdo', { ...target, password: 'secret;a' })).toThrow(
      /^PDO cannot read a semicolon in its option password;(?!.*secret)/,
    );
  });
});

describe('with TLS', () => {
  const endpoints = [{ host: '10.0.0.1', port: 5432 }];
  const target = { endpoints, session: 'read-write', password: 'x', authority: '/my files/a&b;c.crt' } as const;
  const forPdo = { authority: '/my files/a&b.crt' };
  const path = '/my%20files/a%26b%3Bc.crt';
  const others: Record<string, string> = {
    postgres: 'sslmode=verify-full',
    prisma: `sslmode=verify-full&sslrootcert=${path}&sslaccept=strict&sslcert=${path}`,
    'sqlalchemy-asyncpg': 'ssl=verify-full',
    pdo: "sslmode=verify-full;sslrootcert='/my files/a&b.crt'",
    npgsql: 'SSL Mode=VerifyFull;Root Certificate="/my files/a&b;c.crt"',
  };

  it.each(drivers)('%s verifies the server at every address, and is told of the CA', (driver) => {
    for (const address of ['servers', 'session', 'pool'] as const) {
      const url = (more: object) => withoutKeepalive(driver, driverUrl(driver, { ...target, address, ...more }));
      const plain = url({ authority: undefined }).replace(/.sslmode=disable/, '');
      const added = url(driver === 'pdo' ? forPdo : {}).slice(plain.length);
      expect(added).toBe(separatorAfter(driver, plain) + (others[driver] ?? `sslmode=verify-full&sslrootcert=${path}`));
      expect(authorityVariableOf(driver) === undefined).toBe(added.includes('files'));
    }
  });
});
