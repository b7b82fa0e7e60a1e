/** The review from the state, for pairs of declarations that are drawn from the schema of the settings. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { hookCluster } from '../../../cluster/container-definition.js';
import { databaseSettings, roleSettings } from '../../../cluster/settings/catalog.js';
import { checkSettings, SettingsError } from '../../../cluster/settings/checks.js';
import { hostSettings } from '../../../cluster/settings/hosts.js';
import { settingNames, settingTable } from '../../../cluster/settings/schema.js';
import { reviewText } from '../../../scripts/plan/markdown.js';
import type { Review } from '../../../scripts/plan/review.js';
import { seed } from '../../support/seed.js';
import { planBetween } from '../plan-between.js';
import type { Template } from '../synthesize.js';
import { fromState, fullReview, openProject } from './reviews.js';

type Path = readonly string[];
type Props = Readonly<Record<string, unknown>>;

interface Field {
  readonly path: Path;
  /** Its default, as the manual has it. */
  readonly usual: unknown;
}

interface Variant {
  props: Props;
  /** The fields in which it differs from its base. */
  readonly paths: Path[];
}

const { directory, declare } = openProject();
const [pem, otherPem] = ['AAAA', 'BBBB'].map((body) => {
  writeFileSync(join(directory, body), `-----BEGIN CERTIFICATE-----\n${body}\n-----END CERTIFICATE-----\n`);
  return join(directory, body);
});

/** Each field gets one of these that it accepts. A setting of a new form may need another. */
const values: readonly unknown[] = [
  ...[undefined, true, false, 2, 5, 18, 512, 7500, 'shop', 'app', 'leaving', 'lost', 'never', '30min', '0.0.0.0'],
  ...['192.0.2.9', 'db.example.com', '172.30.7.0/24', '17.12-0+deb13u1', '2027-01-05', 'host', otherPem],
  'registry.example.com/team/pgraft',
  'PGRAFT_HEARTBEAT_URL',
  ...[
    [3],
    ['shop'],
    ['app'],
    ['crm'],
    ['pg_monitor'],
    ['10.0.0.0/8'],
    ['db.example.com'],
    { synchronous_commit: 'off' },
  ],
  ...[
    [{ name: 'pg_trgm', schema: 'tools', version: '1.6' }],
    ['age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p'],
  ],
];

const s3 = { bucket: 'backups', endpoint: 'store.example.com' };
const host = (id: number) => ({ ssh: `root@192.0.2.${id}`, address: `192.0.2.${id}`, zone: `zone${id}` });
const databases = { shop: { owner: 'shop', extensions: ['pg_trgm'] } };
const common = { backup: { s3 }, pooler: {}, exporter: {}, databases, postgresSettings: {} };
const bases: readonly Props[] = [
  { ...common, tls: {}, roles: { shop: {}, web: { readWrite: ['shop'] } } },
  { ...common, hosts: { 1: host(1), 2: host(2), 3: host(3) }, roles: { shop: {}, web: {} } },
  { tls: { certificate: pem, key: pem }, backup: { s3 }, standbyOf: { cluster: 'east', s3 } },
];

/** The schema of a setting by name does not show that of its entries. */
const entries: Readonly<Record<string, Readonly<Record<string, z.ZodType>>>> = {
  hosts: { 3: hostSettings },
  roles: { web: roleSettings },
  databases: { shop: databaseSettings },
  postgresSettings: { work_mem: z.any(), max_connections: z.any(), autovacuum: z.any() },
};

function fieldsOf(schema: z.ZodType, path: Path, usual: unknown = schema.meta()?.['propDefault']): Field[] {
  if (schema instanceof z.ZodOptional || schema instanceof z.ZodDefault)
    return fieldsOf(schema.unwrap() as z.ZodType, path, usual);
  if (schema instanceof z.ZodPipe)
    return fieldsOf((schema.in instanceof z.ZodTransform ? schema.out : schema.in) as z.ZodType, path, usual);
  const inner = Object.entries<z.ZodType>(schema instanceof z.ZodObject ? schema.shape : (entries[path.join()] ?? {}));
  const own = path.join() in entries ? [] : [{ path, usual }];
  return [...own, ...inner.flatMap(([name, field]) => fieldsOf(field, [...path, name]))];
}

/** Another prefix is another cluster. Terraform makes no plan for a machine whose line is deleted or whose address changes. */
const notEditable = ['prefix', 'hosts.3', 'hosts.3.address'];

const fields = settingNames
  .filter((key) => settingTable[key].isStandaloneOnly !== true)
  .flatMap((key) => fieldsOf(settingTable[key].schema, [key], settingTable[key].propDefault))
  .filter(({ path }) => !notEditable.includes(path.join('.')));

/** With hosts, the state has these in other places. */
const alsoWithHosts = ['bindAddress', 'pooler.port', 'preferredPrimary', 'allowFrom'];

/** No state has their values, so the review can only say that they may differ. A new setting does not belong here. */
const unrecorded = /^(subnet|maxUpgradePause|upgradeWithoutBackup|shrinkBelowMajority|standbyOf|tls\.names|tls\.key)/;

const valueAt = (props: unknown, path: Path) =>
  path.reduce((inner, name) => (inner as Props | undefined)?.[name], props);
const isWithin = (one: string, other: string) => `${one}.`.startsWith(`${other}.`) || other.startsWith(`${one}.`);

function withValue(props: Props, [name = '', ...rest]: Path, value: unknown): Props {
  const all = { ...props, [name]: rest.length === 0 ? value : withValue(props[name] as Props, rest, value) };
  return Object.fromEntries(Object.entries(all).filter(([, one]) => one !== undefined));
}

function shuffled<T>(items: readonly T[], draw = 0): T[] {
  const all = fc.shuffledSubarray([...items], { minLength: items.length });
  return fc.sample(all, { seed: seed + draw, numRuns: 1 }).flat();
}

/** Undefined if they are invalid. */
function settingsOf(props: Props) {
  try {
    const settings = checkSettings(props, 'the test');
    // reads the files of tls
    hookCluster(settings, 'image');
    return settings;
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    return undefined;
  }
}

/** Synthesis takes most of the time, so a variant has several edits, unless one could hide another. */
function hasRoom({ paths }: Variant, path: Path): boolean {
  const subject = (one: Path) => one.join('.').replace(/^(hosts|nodes|reportReplicas).*/, 'servers');
  return paths.length < 7 && !paths.some((other) => isWithin(subject(other), subject(path)));
}

/** Gives the field another value in one of `variants`, or in a new one. False if none is valid with that base. */
function addEdit(base: Props, variants: Variant[], { path, usual }: Field, draw: number): boolean {
  if (valueAt(base, path.slice(0, -1)) === undefined) return false;
  // a locale would also pass for a DNS name, which the review shows in small letters
  const offered = path.at(-1) === 'locale' ? ['C', 'en_US.UTF-8'] : values;
  const candidates = shuffled(offered, draw).filter((value) => usual === undefined || JSON.stringify(value) !== usual);
  const fresh = { props: base, paths: [] };
  return [...variants.filter((one) => hasRoom(one, path)).slice(0, 1), fresh].some((variant: Variant) => {
    const old = settingsOf(variant.props);
    for (const value of candidates) {
      const props = withValue(variant.props, path, value);
      if (isDeepStrictEqual(settingsOf(props) ?? old, old)) continue;
      variant.props = props;
      variant.paths.push(path);
      if (variant === fresh) variants.push(variant);
      return true;
    }
    return false;
  });
}

function expectNamed({ edits, unknown }: Review, path: Path, value: unknown, title: string): void {
  const name = path.join('.').replace('hosts.3.name', 'DNS names of hosts and tls');
  const about = edits.filter(({ setting }) => isWithin(setting, name));
  const open = unrecorded.exec(name)?.[0];
  if (open !== undefined && about.length === 0) expect(unknown.join(), title).toContain(open);
  else expect(about, `${name} of ${title}`).not.toEqual([]);
  // a certificate is shown by its hash
  const isShown = ['string', 'number'].includes(typeof value) && !/^(subnet|tls\.)/.test(name);
  // a duration is shown in seconds
  const shown = name === 'maxUpgradePause' ? settingsOf({ [name]: value })?.[name] : value;
  if (isShown) expect(about.map(({ to }) => to).join(), title).toContain(String(shown));
}

type Declared = Variant & { readonly template: Template };

async function expectReviewed(before: Declared, after: Declared): Promise<void> {
  const goes = valueAt(after.props, ['hosts', '3', 'state']) !== undefined;
  const [old, now] = [settingsOf(before.props), settingsOf(after.props)];
  const changed = [...before.paths, ...after.paths]
    .filter((path) => !isDeepStrictEqual(valueAt(before.props, path), valueAt(after.props, path)))
    // Two edits can have the same result, as `backup: true` and `backup: {}` do.
    .filter(([key = '']) => !isDeepStrictEqual(valueAt(old, [key]), valueAt(now, [key])))
    .filter((path) => !goes || path[0] !== 'hosts' || path[2] === 'state');
  const title = JSON.stringify(
    changed.map((path) => [path.join('.'), valueAt(before.props, path), valueAt(after.props, path)]),
  );
  const plan = planBetween(before.template, after.template);
  const [found, full] = [await fromState(plan), fullReview(plan)];
  for (const path of changed) expectNamed(found, path, valueAt(after.props, path), title);
  const opening = reviewText(found).split('\n').slice(0, 5).join('\n');
  for (const { setting } of found.edits) expect(opening, title).toContain(setting);
  const asIfRead = (text: string) => text.replaceAll(', if it exists', '').replaceAll('the installed version', '1.0');
  // a lost machine does not answer, which is no effect of the edit
  const cares = full.cares.filter((care) => !goes || !care.startsWith('The cluster is not healthy'));
  for (const loss of [...full.dangers, ...cares]) expect(asIfRead(opening), title).toContain(loss);
  const word = { none: 'No change', safe: 'Unchecked', careful: 'Careful', dangerous: 'Dangerous' }[full.level];
  // a database to drop may be that of an earlier declaration
  const drops = changed.some(([key]) => key === 'dropDatabases') && 'dropDatabases' in after.props;
  // only the databases tell exactly whose tables the readers and writers lack
  const linesOf = ({ catalog = [] }: Review) => catalog.filter((line) => !/^(lets the|drops) /.test(line));
  expect(asIfRead(linesOf(found).join('\n')), title).toBe(linesOf(full).join('\n'));
  if (!changed.some(([key = '']) => ['roles', 'databases', 'dropDatabases', 'allowFrom'].includes(key)))
    expect(found.catalog ?? [], title).toEqual([]);
  expect(opening, title).toContain(`**${drops ? 'Dangerous' : word}**`);
}

describe('the review from the state', () => {
  it('names each changed field, and each loss that the full review finds', async () => {
    const families = bases.map((base) => ({ base, variants: [] as Variant[] }));
    for (const [draw, field] of shuffled(fields).entries()) {
      const name = field.path.join('.');
      const add = ({ base, variants }: (typeof families)[number]) => addEdit(base, variants, field, draw);
      const isDrawn = alsoWithHosts.includes(name) ? families.slice(0, 2).every(add) : families.some(add);
      expect(isDrawn, `add a value for ${name}`).toBe(true);
    }
    for (const { base, variants } of families) {
      const first = { props: base, paths: [], template: declare(base) };
      const others = variants.map((variant) => ({ ...variant, template: declare(variant.props) }));
      for (const other of others) {
        await expectReviewed(first, other);
        await expectReviewed(other, first);
      }
      const any = fc.constantFrom<Declared>(first, ...others);
      await fc.assert(fc.asyncProperty(any, any, expectReviewed), { seed, numRuns: others.length, endOnFailure: true });
    }
  });
});
