/** Turns the props of a cluster into its settings. */
import { Construct } from 'constructs';
import { shownJson } from '../base/redact.mjs';
import { beginEmptyReason } from '../cluster/marker.js';
import { restoreRequest } from '../cluster/settings/restore.js';
import { checkSettings, SettingsError } from '../cluster/settings/checks.js';
import type { ClusterSettings } from '../cluster/settings/schema.js';
import { unnamed } from './addresses.js';
import type { PgraftClusterProps } from './props.js';
import { providerMistake } from './provider.js';
import { coreOf } from './resource.js';

const besideHosts = 'with hosts, the cluster declares a provider for each machine; leave it out';

/** @throws SettingsError with every mistake, or only with the tokens, whose placeholders would fail other checks */
export function checkProps(
  cluster: Construct,
  { provider, dependsOn, home, restoreFrom, beginEmpty, ...props }: PgraftClusterProps,
): ClusterSettings {
  const { id } = cluster.node;
  const source = `PgraftCluster ${id}`;
  const { Token } = coreOf(cluster);
  const isToken = (value: unknown) => Token.isUnresolved(value);
  const isDerived = props.prefix === undefined && id !== unnamed;
  const values = { ...props, ...(isDerived && { prefix: isToken(id) ? id : prefixOf(id) }) };
  const tokens = Object.entries({ ...values, home, restoreFrom, beginEmpty }).flatMap(([name, value]) =>
    tokensIn(name, value, isToken),
  );
  if (tokens.length > 0) {
    throw new SettingsError([
      `${[...new Set(tokens)].join(', ')} (${source}): a token, such as a TerraformVariable or another resource's attribute, ` +
        'has its value only when Terraform runs, and this must be known at synthesis; pass a plain value, for example from process.env',
    ]);
  }
  const mistakes = Object.entries({
    provider:
      provider === undefined ? undefined : props.hosts === undefined ? providerMistake(cluster, provider) : besideHosts,
    dependsOn: dependsOn === undefined ? undefined : dependenciesMistake(dependsOn),
    home: home === undefined || typeof home === 'string' ? undefined : 'not a path; write one such as .pgraft',
  }).flatMap(([name, cause]) => (cause === undefined ? [] : [`${name} (${source}): ${cause}`]));
  for (const { path, message } of restoreRequest.optional().safeParse(restoreFrom).error?.issues ?? []) {
    const value = path.length === 0 ? restoreFrom : restoreFrom?.[path[0] as keyof typeof restoreFrom];
    mistakes.push(`${['restoreFrom', ...path].join('.')} = ${shownJson('', value)} (${source}): ${message}`);
  }
  for (const { message } of beginEmptyReason.optional().safeParse(beginEmpty).error?.issues ?? [])
    mistakes.push(`beginEmpty = ${JSON.stringify(beginEmpty)} (${source}): ${message}`);
  if (restoreFrom !== undefined && props.standbyOf !== undefined)
    mistakes.push(
      `restoreFrom (${source}): with standbyOf, a cluster without data begins with its source's; remove one of them`,
    );
  try {
    const settings = checkSettings(values, source);
    if (mistakes.length === 0) return settings;
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    const explained = (mistake: string) =>
      isDerived && mistake.startsWith('prefix = ')
        ? `${mistake}. It comes from the id unless you set the prop prefix`
        : mistake;
    mistakes.push(...error.mistakes.map(explained));
  }
  throw new SettingsError(mistakes);
}

/** The id in the spelling of a host name: `ShopDb` and `shop_db` give `shop-db`. A valid prefix stays as it is. */
function prefixOf(id: string): string {
  return id.replaceAll(/(?<=[a-z\d])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])|[_. ]+/g, '-').toLowerCase();
}

/** The paths of the tokens in `value`. A token in a list or in a key counts for its container. */
function tokensIn(path: string, value: unknown, isToken: (value: unknown) => boolean): string[] {
  if (isToken(value)) return [path];
  // the token of a list is a list of one placeholder, which may have been spread among other elements
  if (Array.isArray(value)) return value.some((one) => isToken([one]) || isToken(one)) ? [path] : [];
  if (typeof value !== 'object' || value === null || Construct.isConstruct(value)) return [];
  return Object.entries(value).flatMap(([key, inner]) =>
    isToken(key) ? [path] : tokensIn(`${path}.${key}`, inner, isToken),
  );
}

function dependenciesMistake(dependsOn: unknown): string | undefined {
  const isDependable = (one: unknown) => typeof one === 'object' && one !== null && 'fqn' in one;
  if (Array.isArray(dependsOn) && dependsOn.every(isDependable)) return undefined;
  return 'not a list of resources, modules or clusters; pass the objects themselves, as in [bucket]';
}
