/** The drivers that are tried. docs/guide/clients.md names each, and a unit test compares it with this. */
import type { Driver } from '../../../../scripts/status/driver-urls.js';

/**
 * Where a program runs. `checkout` and `server image` need no download. `installed` is ../installed.ts, `libpq 15` is
 * the same with that library in place of psycopg's own, and `debian` is the image of debian/.
 */
export type Place = 'checkout' | 'server image' | 'installed' | 'libpq 15' | 'debian';

export interface TriedDriver {
  readonly name: string;
  /** What its program reports, without the last parts of the number. */
  readonly version: string;
  /** Its URL is what `url --driver` prints for this name, unchanged. */
  readonly form: Driver;
  readonly place: Place;
  /** The URL comes behind it. */
  readonly command: readonly string[];
  /** How many prepared statements it keeps by default. @default - none, or all */
  readonly cache?: number;
  /** At which use of a statement it begins to keep it. @default 1 */
  readonly preparesAt?: number;
}

const python = (library: string) => ({ place: 'installed', command: ['python', 'statements.py', library] }) as const;
const node = (place: Place, library: string) => ({ place, command: ['node', 'statements.js', library] });
const go = (driver: string) => ({ place: 'installed', command: ['./go-statements', driver] }) as const;
const debian = (...command: string[]) => ({ place: 'debian', command }) as const;

const psycopgCache = { cache: 100, preparesAt: 6 };

export const triedDrivers: readonly TriedDriver[] = [
  { name: 'psql', version: '17', form: 'libpq', place: 'server image', command: ['bash', '/statements.sh'] },
  { name: 'psycopg', version: '3.3 on libpq 18', form: 'psycopg', ...python('psycopg'), ...psycopgCache },
  {
    name: 'psycopg',
    // Before 17, libpq cannot close a statement, so psycopg sends the SQL command DEALLOCATE.
    version: '3.3 on libpq 15',
    form: 'psycopg',
    ...python('psycopg'),
    ...psycopgCache,
    place: 'libpq 15',
  },
  { name: 'psycopg2', version: '2.9', form: 'libpq', ...python('psycopg2') },
  { name: 'asyncpg', version: '0.32', form: 'asyncpg', ...python('asyncpg'), cache: 100 },
  { name: 'SQLAlchemy on psycopg', version: '2.1', form: 'sqlalchemy', ...python('sqlalchemy'), ...psycopgCache },
  { name: 'SQLAlchemy on psycopg2', version: '2.1', form: 'sqlalchemy', ...python('sqlalchemy-psycopg2') },
  {
    name: 'SQLAlchemy on asyncpg',
    version: '2.1',
    form: 'sqlalchemy-asyncpg',
    ...python('sqlalchemy-asyncpg'),
    cache: 100,
  },
  { name: 'Django', version: '5.2', form: 'django', ...python('django') },
  { name: 'pgx', version: '5.13', form: 'pgx', ...go('pgx'), cache: 512 },
  { name: 'lib/pq', version: '1.12', form: 'lib/pq', ...go('postgres') },
  { name: 'node-postgres', version: '8.23', form: 'node-postgres', ...node('checkout', 'node-postgres') },
  {
    name: 'node-postgres with named statements',
    version: '8.23',
    form: 'node-postgres',
    ...node('checkout', 'node-postgres-named'),
  },
  { name: 'postgres of npm', version: '4.3', form: 'postgres', ...node('installed', 'postgres') },
  { name: 'Prisma', version: '7.10', form: 'prisma', ...node('installed', 'prisma') },
  {
    name: 'JDBC',
    version: '42.7',
    form: 'jdbc',
    ...debian('java', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', 'Statements'),
    cache: 256,
    preparesAt: 5,
  },
  { name: "PHP's PDO", version: '8.2', form: 'pdo', ...debian('php8.2', 'statements.php') },
  { name: "PHP's PDO", version: '8.4', form: 'pdo', ...debian('php8.4', 'statements.php') },
  { name: "Ruby's ActiveRecord", version: '7.2', form: 'rails', ...debian('ruby', 'statements.rb'), cache: 1000 },
];

export const driversWithoutDownload = triedDrivers.filter(({ place }) => ['checkout', 'server image'].includes(place));

/** Every driver is tried at each, with these options of `url`. */
export const triedAddresses = { 'session address': '--session', pool: '--pooler' } as const;

export type TriedAddress = keyof typeof triedAddresses;
