/** What Docker and SQL say of a cluster. Nothing here uses the product's code, which is what is judged. */
import type { Moment } from '../../support/plan-truth.js';
import { docker, dockerLines, run } from '../../support/shell.js';
import { tampering, type SeenCatalog } from './catalog.js';
import { extension, tunables, type Props } from './edits.js';

const rows = 1000;

export interface Seen extends Moment {
  /** The table that fill() made is whole. */
  readonly hasRows: boolean;
  /** Undefined without a primary. */
  readonly catalog?: SeenCatalog | undefined;
}

async function sql(container: string, text: string): Promise<string | undefined> {
  const psql = ['psql', '-U', 'postgres', '-d', 'app', '-XAt', '-v', 'ON_ERROR_STOP=1', '-c', text];
  const { status, stdout } = await run('docker', ['exec', container, ...psql]);
  return status === 0 ? stdout.trim() : undefined;
}

const catalogSql = `
  with own as (select oid, datname from pg_database where oid >= 16384 and datname <> 'app'),
       analyst as (select oid, rolcreaterole from pg_roles where rolname = 'analyst')
  select json_build_object(
    'databases', array(select datname from own),
    'roles', array(select rolname from pg_roles where rolname in ('shop', 'analyst')),
    'readable', array(select datname from own, analyst where has_database_privilege(analyst.oid, own.oid, 'connect')),
    'isTampered', exists (select from analyst where rolcreaterole))`;

async function inspect(kind: string, format: string, names: readonly string[]): Promise<string[][]> {
  const lines = names.length === 0 ? [] : await dockerLines(kind, 'inspect', '--format', format, ...names);
  return lines.map((line) => line.split('|'));
}

export async function observe(prefix: string): Promise<Seen> {
  const own = ['--filter', `label=pgraft.cluster=${prefix}`];
  const [names, volumeNames] = await Promise.all([
    dockerLines('ps', '--all', ...own, '--filter', 'label=pgraft.node', '--format', '{{.Names}}'),
    dockerLines('volume', 'ls', '--quiet', ...own),
  ]);
  const [containers, volumes, roles] = await Promise.all([
    inspect('container', '{{.Name}}|{{.Id}}|{{.State.StartedAt}}|{{.State.Running}}', names),
    inspect('volume', '{{.Name}}|{{.CreatedAt}}', volumeNames),
    Promise.all(names.map(async (name) => sql(name, 'select pg_is_in_recovery()'))),
  ]);
  const primary = names[roles.indexOf('f')];
  const voters = 'select count(*) from pgraft_get_nodes() where voter';
  const [members, sum, catalog] = await Promise.all(
    [voters, 'select sum(n) from kept', catalogSql].map(async (text) => primary && sql(primary, text)),
  );
  return {
    containers: new Map(
      containers.map(([name = '', id = '', since, running]) => [
        name.slice(1),
        { id, runningSince: running === 'true' ? since : undefined },
      ]),
    ),
    volumes: new Map(volumes.map(([name = '', madeAt = '']) => [name, madeAt])),
    primary,
    promotion: undefined,
    voters: Number(members ?? 0),
    hasRows: sum === String((rows * (rows + 1)) / 2),
    catalog: catalog === undefined ? undefined : (JSON.parse(catalog) as SeenCatalog),
  };
}

/** Gives a cluster rows, and makes use of its library and its package. Idempotent. */
export async function fill(primary: string, { packages = [] }: Props): Promise<void> {
  const statements = [
    `create table if not exists kept as select generate_series(1, ${rows}) n`,
    'create extension if not exists pg_stat_statements',
    ...(packages.length === 0
      ? []
      : [
          `create extension if not exists ${extension.name}`,
          "create table if not exists near as select '[1]'::vector v",
        ]),
  ];
  if ((await sql(primary, statements.join('; '))) === undefined) throw new Error(`${primary} could not be filled`);
}

export async function tamper({ prefix }: Props): Promise<void> {
  const { primary } = await observe(prefix);
  if (primary === undefined || (await sql(primary, tampering.sql)) === undefined)
    throw new Error(`the role could not be changed in ${prefix}`);
}

/** Each declared setting that is not in force. */
export async function notInForce(props: Props, { containers, volumes, primary }: Seen): Promise<string[]> {
  const { prefix, nodes, pooler, protectData = false } = props;
  const running = await dockerLines('ps', '--filter', `label=pgraft.cluster=${prefix}`, '--format', '{{.Names}}');
  const guarded = await Promise.all(
    [...volumes.keys()].map(
      async (volume) => (await dockerLines('ps', '--quiet', '--filter', `volume=${volume}`)).length > 1,
    ),
  );
  const ofServers = await Promise.all([...containers.keys()].map(async (name) => ofServer(name, props)));
  const compared: Compared[] = [
    ['servers', containers.size, nodes],
    ['poolers', running.filter((name) => /-r[wo]$/.test(name)).length, pooler === undefined ? 0 : 2],
    ['held volumes', guarded.filter(Boolean).length, protectData ? nodes : 0],
    ...ofServers.flat(),
    ...(await ofAnalyst(primary, props)),
  ];
  return compared
    .filter(([, found, declared]) => String(found) !== String(declared))
    .map(([what, found, declared]) => `${what}: ${String(found)} in force, ${String(declared)} declared`);
}

type Compared = readonly [what: string, found: string | number | undefined, declared: string | number | undefined];

async function ofAnalyst(primary: string | undefined, { roles }: Props): Promise<Compared[]> {
  if (primary === undefined || roles === undefined) return [];
  const { connectionLimit = -1, settings } = roles.analyst;
  const found = await sql(primary, "select rolconnlimit, rolconfig[1] from pg_roles where rolname = 'analyst'");
  const timeout = settings === undefined ? '' : `statement_timeout=${settings.statement_timeout}`;
  return [['role analyst', found, `${connectionLimit}|${timeout}`]];
}

async function ofServer(container: string, props: Props): Promise<Compared[]> {
  const { postgresSettings = {}, preloadLibraries = ['pg_stat_statements'], packages = [], memory = 0, backup } = props;
  const walLevel: { usual?: string } = { usual: props.logicalReplication === true ? 'logical' : 'replica' };
  const settings = Object.entries({ ...tunables, wal_level: walLevel }).flatMap(([name, { usual }]) => {
    const value = postgresSettings[name] ?? usual;
    return value === undefined ? [] : [[name, value] as const];
  });
  const shown = [...settings.map(([name]) => name), 'shared_preload_libraries'].map(
    (name) => `current_setting('${name}')`,
  );
  const format =
    '{{.HostConfig.Memory}} {{.HostConfig.NanoCpus}} {{(index (index .HostConfig.PortBindings "5432/tcp") 0).HostPort}}';
  const [answer = '', available, inspected, store] = await Promise.all([
    sql(container, `select ${shown.join(', ')}`),
    sql(container, `select count(*) from pg_available_extensions where name = '${extension.name}'`),
    docker('inspect', '--format', format, container),
    run('docker', ['exec', container, 'pgraft-node', 'secret', 'backup']),
  ]);
  const values = answer.split('|');
  const libraries = (values.at(-1) ?? '').split(/, */).filter((name) => name !== 'pgraft');
  const [bytes, nanoCpus, port] = inspected.split(' ');
  const offset = Number(/-replica(\d)$/.exec(container)?.[1] ?? 0);
  const compared: Compared[] = [
    ...settings.map(([name, value], index) => [name, values[index], value] as const),
    ['libraries', libraries.sort().join(), preloadLibraries.toSorted().join()],
    ['packages', available, packages.length],
    ['memory', Number(bytes) / 1024 ** 2, memory],
    ['cpus', Number(nanoCpus) / 1e9, props.cpus ?? 0],
    ['port', port, props.postgresPort + offset],
    ['days of backup', /^repo1-retention-full=(\d+)$/m.exec(store.stdout)?.[1], backup?.days],
  ];
  return compared.map(([what, ...both]) => [`${what} of ${container}`, ...both]);
}
