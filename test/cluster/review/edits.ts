/** The edits that a user makes to an app, and their order: a function of the seed alone. Pure. */
import { lot, picker, type Picker } from '../../support/lots.js';

export interface Props {
  readonly prefix: string;
  readonly nodes: number;
  readonly postgresPort: number;
  readonly raftPort: number;
  readonly memory?: number | undefined;
  readonly cpus?: number | undefined;
  readonly postgresSettings?: Readonly<Record<string, string>>;
  readonly packages?: readonly string[];
  readonly preloadLibraries?: readonly string[];
  readonly backup?: { readonly days: number; readonly schedule: string; readonly waiting: number } | undefined;
  readonly pooler?: { readonly port: number } | undefined;
  readonly protectData?: boolean;
  readonly shrinkBelowMajority?: boolean;
  readonly logicalReplication?: boolean;
  readonly roles?: { readonly shop: object; readonly analyst: Analyst } | undefined;
  readonly databases?: Readonly<Record<string, { readonly owner: string; readonly extensions: string[] }>> | undefined;
  readonly dropDatabases?: readonly string[] | undefined;
}

interface Analyst {
  readonly readOnly?: readonly string[];
  readonly connectionLimit?: number | undefined;
  readonly settings?: { readonly statement_timeout: string } | undefined;
}

/** The app's code. */
export interface Design {
  readonly stack: string;
  /** The id of a construct around the cluster. */
  readonly scope?: string;
  readonly id: string;
  readonly props: Props;
  /** The cluster's line is deleted, or it stays and the stack is destroyed. */
  readonly removal?: 'deleted' | 'destroyed';
}

/** What an edit may draw on. */
export interface Stock {
  readonly pick: Picker;
  /** A name that was not used yet, valid as a prefix. */
  readonly name: string;
  /** Two free ranges for each, and one that something else listens on. */
  readonly ports: { postgres: number[]; raft: number[]; pooler: number; busy: number };
}

export interface Edit {
  /** @returns the code afterwards */
  readonly make: (design: Design, stock: Stock) => Design;
  /** Every deploy of it has to be refused, whatever the review says. */
  readonly isRefused?: (before: Design, after: Design) => boolean;
  /** Somebody changes a declared role by hand before the review. @default false */
  readonly tampers?: true;
}

export const extension = { package: 'postgresql-17-pgvector', name: 'vector' };

/** The settings that edits choose from, with PostgreSQL's defaults where they do not depend on the machine. */
export const tunables: Readonly<Record<string, { readonly values: readonly string[]; readonly usual?: string }>> = {
  work_mem: { values: ['8MB', '16MB'], usual: '4MB' },
  autovacuum: { values: ['off', 'on'], usual: 'on' },
  shared_buffers: { values: ['48MB', '64MB'] },
  max_connections: { values: ['60', '120'], usual: '100' },
};

const typos: Record<string, string>[] = [{ work_mme: '16MB' }, { work_mem: 'much' }, { shared_buffers: '128 megs' }];
const fullBackup = { days: 14, schedule: '02:00', waiting: 3072 };

const always = () => true;
const withProps = (design: Design, props: Partial<Props>): Design => ({
  ...design,
  props: { ...design.props, ...props },
});
const ofProps = (change: (props: Props, stock: Stock) => Partial<Props>) => (design: Design, stock: Stock) =>
  withProps(design, change(design.props, stock));
const other = <T>({ pick }: Stock, values: readonly T[], now: unknown) => pick(values.filter((value) => value !== now));

const setting = (...names: string[]) =>
  ofProps(({ postgresSettings = {} }, stock) => {
    const name = stock.pick(names);
    const { [name]: now, ...rest } = postgresSettings;
    const value = other(stock, [...(tunables[name]?.values ?? []), undefined], now);
    return { postgresSettings: value === undefined ? rest : { ...rest, [name]: value } };
  });

/** Declares `names`, all of which analyst may read. */
export function withDatabases(
  { roles }: Partial<Props>,
  names: readonly string[],
  extension = 'pg_trgm',
): Partial<Props> {
  return {
    roles: { shop: {}, analyst: { ...roles?.analyst, readOnly: names } },
    databases: Object.fromEntries(names.map((name) => [name, { owner: 'shop', extensions: [extension] }])),
  };
}

const databasesIn = ({ databases = {} }: Props) => Object.keys(databases);
const newDatabase = ({ name }: Stock) => name.replaceAll('-', '_');
const withAnalyst = ({ roles }: Props, analyst: Analyst): Partial<Props> => ({
  roles: { shop: {}, analyst: { ...roles?.analyst, ...analyst } },
});

const role = ofProps((now, stock) => {
  const { connectionLimit, settings } = now.roles?.analyst ?? {};
  return withAnalyst(now, {
    connectionLimit: other(stock, [undefined, 5, 20], connectionLimit),
    settings: settings === undefined ? { statement_timeout: '5s' } : undefined,
  });
});

export const edits = {
  size: {
    make: ofProps(({ nodes }, stock) => ({
      nodes: other(stock, [1, 1, 2, 3], nodes),
      shrinkBelowMajority: stock.pick([true, true, false]),
    })),
    isRefused: ({ props: from }, { props: to }) =>
      from.nodes === 3 && to.nodes === 1 && to.shrinkBelowMajority !== true,
  },
  name: { make: (design, { name }) => ({ ...design, id: name }) },
  scope: { make: (design, { name }) => ({ ...design, scope: name }) },
  stack: { make: (design, { name }) => ({ ...design, stack: name }), isRefused: always },
  prefix: {
    make: (design, stock) => {
      const { postgresPort, raftPort } = design.props;
      const elsewhere = {
        postgresPort: other(stock, stock.ports.postgres, postgresPort),
        raftPort: other(stock, stock.ports.raft, raftPort),
        pooler: undefined,
      };
      // unprotected, or the old code could not come back
      const props = { prefix: stock.name, protectData: false, ...stock.pick([{}, elsewhere]) };
      return { ...withProps(design, props), id: stock.pick([design.id, stock.name]) };
    },
  },
  port: { make: ofProps((now, stock) => ({ postgresPort: other(stock, stock.ports.postgres, now.postgresPort) })) },
  'busy-port': { make: ofProps((_, { ports }) => ({ postgresPort: ports.busy })), isRefused: always },
  'raft-port': {
    make: ofProps((now, stock) => ({ raftPort: other(stock, stock.ports.raft, now.raftPort) })),
    isRefused: always,
  },
  memory: { make: ofProps((now, stock) => ({ memory: other(stock, [undefined, 512, 2048], now.memory) })) },
  'huge-memory': { make: ofProps(() => ({ memory: 1024 * 1024 })), isRefused: always },
  cpus: { make: ofProps((now, stock) => ({ cpus: other(stock, [undefined, 1, 1.5], now.cpus) })) },
  reload: { make: setting('work_mem', 'autovacuum') },
  restart: { make: setting('shared_buffers', 'max_connections') },
  typo: {
    make: ofProps((now, { pick }) => ({ postgresSettings: { ...now.postgresSettings, ...pick(typos) } })),
    isRefused: always,
  },
  // the test uses what it has, so only adding succeeds
  package: {
    make: ofProps(({ packages = [] }) => ({ packages: packages.length === 0 ? [extension.package] : [] })),
    isRefused: (_, { props }) => props.packages?.length === 0,
  },
  library: {
    make: ofProps(({ preloadLibraries = [] }) => ({
      preloadLibraries: ['pg_stat_statements', ...(preloadLibraries.includes('auto_explain') ? [] : ['auto_explain'])],
    })),
  },
  'used-library': { make: ofProps(() => ({ preloadLibraries: [] })), isRefused: always },
  backup: {
    make: ofProps(({ backup }, { pick }) => {
      const weaker = [{ days: 1 }, { schedule: 'never' }, { waiting: 64 }].map((less) => ({ ...fullBackup, ...less }));
      return { backup: backup === undefined ? fullBackup : pick([undefined, ...weaker]) };
    }),
  },
  pooler: { make: ofProps((now, { ports }) => ({ pooler: now.pooler ? undefined : { port: ports.pooler } })) },
  protection: { make: ofProps(({ protectData = false }) => ({ protectData: !protectData })) },
  logical: { make: ofProps(({ logicalReplication = false }) => ({ logicalReplication: !logicalReplication })) },
  database: { make: ofProps((now, stock) => withDatabases(now, [...databasesIn(now), newDatabase(stock)])) },
  role: { make: role },
  'role-typo': {
    make: ofProps((now, stock) =>
      stock.pick([
        withAnalyst(now, { settings: { statement_timeout: 'long' } }),
        withDatabases(now, [...databasesIn(now), newDatabase(stock)], 'pg_trigram'),
      ]),
    ),
    isRefused: always,
  },
  'by-hand': { make: (design) => design, tampers: true },
  'deleted-database': {
    make: ofProps((now, { pick }) =>
      pick([
        withDatabases(now, databasesIn(now).slice(1)),
        { roles: undefined, databases: undefined, dropDatabases: undefined },
      ]),
    ),
  },
  // another takes its place, so that the next drop has one too
  'dropped-database': {
    make: ofProps((now, stock) => ({
      ...withDatabases(now, [...databasesIn(now).slice(1), newDatabase(stock)]),
      dropDatabases: databasesIn(now).slice(0, 1),
    })),
    isRefused: ({ props: from }, { props: to }) =>
      databasesIn(from).length > 0 && (from.protectData === true || to.protectData === true),
  },
  'deleted-line': { make: (design) => ({ ...design, removal: 'deleted' }) },
  destroy: {
    make: (design) => ({ ...design, removal: 'destroyed' }),
    isRefused: ({ props }) => props.protectData === true,
  },
  // what follows a refused edit: the code is as it was
  undo: { make: (design) => design },
} satisfies Record<string, Edit>;

export type Kind = keyof typeof edits;

const kinds = Object.keys(edits) as Kind[];
/** They take another image, which takes minutes to build. */
const building: readonly Kind[] = ['package', 'pooler'];
/** They combine freely. */
const mixable: readonly Kind[] = [
  'size',
  'name',
  'scope',
  'memory',
  'reload',
  'restart',
  'typo',
  'backup',
  'protection',
  'logical',
  'database',
  'role',
];
/** They switch something on and off, which takes two to see. */
const toggles: readonly Kind[] = ['size', 'package', 'backup', 'protection', 'logical'];
/** Pairs that chance would seldom deal. */
const pairs: Kind[][] = [
  ['by-hand', 'role'],
  ['dropped-database', 'protection'],
];

/** `count` edits of one or two kinds each, dealt from shuffled decks, so that no kind is left out for long. */
export function dealEdits(seed: number, count: number, { builds }: { readonly builds: boolean }): Kind[][] {
  const dealt: Kind[][] = [];
  for (let round = 1; dealt.length < count; round += 1) {
    const pick = picker(`${seed} ${round}`);
    const pair = () => {
      const first = pick(mixable);
      return [first, pick(mixable.filter((kind) => kind !== first))];
    };
    const single = [...kinds, ...toggles].filter((kind) => builds || !building.includes(kind));
    const deck = [...single.map((kind) => [kind]), ...pairs, pair(), pair(), pair(), pair()];
    const lots = deck.map((edit, index) => ({ edit, lot: lot(`${seed} ${round} deck ${index}`) }));
    dealt.push(...lots.sort((one, two) => one.lot - two.lot).map(({ edit }) => edit));
  }
  return dealt.slice(0, count);
}

/** Reads a list such as `typo,undo,size+memory`. @throws Error for an unknown kind */
export function parseEdits(text: string): Kind[][] {
  return text.split(',').map((edit) =>
    edit.split('+').map((name) => {
      const kind = kinds.find((one) => one === name);
      if (kind === undefined) throw new Error(`PGRAFT_TEST_EDITS has "${name}"; choose from ${kinds.join(', ')}`);
      return kind;
    }),
  );
}

/** Whether a user would want to be warned of the change. */
export function weakens({ props: from }: Design, { props: to }: Design): boolean {
  const [had, has] = [from.backup, to.backup];
  const lessBackup =
    had !== undefined &&
    (has === undefined ||
      has.days < had.days ||
      has.waiting < had.waiting ||
      (has.schedule === 'never' && had.schedule !== 'never'));
  const vacuums = ({ postgresSettings }: Props) => postgresSettings?.['autovacuum'] !== 'off';
  return (
    lessBackup ||
    to.nodes < from.nodes ||
    (from.protectData === true && to.protectData !== true) ||
    (from.pooler !== undefined && to.pooler === undefined) ||
    (vacuums(from) && !vacuums(to)) ||
    (from.logicalReplication === true && to.logicalReplication !== true) ||
    (to.roles !== undefined && from.roles?.analyst.readOnly?.some((name) => !databasesIn(to).includes(name)) === true)
  );
}

/** The statements of the main file. */
export function codeOf({ scope, id, props: { prefix, ...props }, removal }: Design): string {
  if (removal === 'deleted') return '';
  const parent = scope === undefined ? 'stack' : `new Construct(stack, '${scope}')`;
  return `new PgraftCluster(${parent}, '${id}', ${JSON.stringify({ ...props, ...(id !== prefix && { prefix }) })});`;
}
