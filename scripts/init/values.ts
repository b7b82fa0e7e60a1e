/** Reads what `init` was given, by the rules of the settings that the values become. Pure. */
import type * as z from 'zod';
import type { Firewall } from '../../cluster/firewall.js';
import { machinesOf, type Machine } from '../../cluster/hosts.js';
import { s3Store } from '../../cluster/settings/backup.js';
import { SettingsError } from '../../cluster/settings/checks.js';
import { firewallSetting } from '../../cluster/settings/firewall.js';
import { hostsSettings } from '../../cluster/settings/hosts.js';
import { readList } from '../../cluster/settings/list.js';
import { recipientList } from '../../cluster/settings/recipients.js';
import { prefix } from '../../cluster/settings/types.js';
import { cut } from '../lib/command-line.js';

export type Service = 'github' | 'gitlab';

/** Where Terraform keeps the state. A bucket is in the store of the backups. */
type Backend = { readonly kind: 'http'; readonly url: string } | { readonly kind: 's3'; readonly bucket: string };

/** By the names of their flags. */
interface AllValues {
  readonly name: string;
  readonly hosts: readonly Machine[];
  readonly bucket: string;
  readonly endpoint: string;
  readonly region: string;
  /** The path of the user's file with the store's CA certificate. */
  readonly certificate: string;
  readonly recipients: readonly string[];
  readonly firewall: Firewall;
  readonly backend: Backend | typeof localState;
  readonly heartbeat: boolean;
  readonly ci: Service;
}

export type Flag = keyof AllValues;
export type Flags = { readonly [F in Flag]?: string };
export type Values = Partial<AllValues>;
export type Project = Omit<Values, 'backend'> & Pick<AllValues, 'name'> & { readonly backend?: Backend };

/** In place of a bucket, it is the user's choice to have no backups. */
export const noBucket = 'none';

/** In place of a backend, it is the user's choice to keep Terraform's state in a file. */
export const localState = 'local';

/** In place of the clients' networks, it admits only the machines and what runs on them. */
export const noNetwork = '127.0.0.1/32';

/** Each throws a SettingsError whose mistakes have the value, the cause and the fix. */
const readers: { readonly [F in Flag]: (text: string) => AllValues[F] } = {
  name: (text) => parsed(prefix, text, () => text),
  hosts: readMachines,
  bucket: (text) => plainName(s3Store.shape.bucket, text, "the bucket's name alone, such as shop"),
  endpoint: (text) => parsed(s3Store.shape.endpoint, text, () => text),
  region: (text) => plainName(s3Store.shape.region, text, 'a region such as eu-west-1'),
  certificate: (text) => parsed(s3Store.shape.certificate.unwrap(), text, () => text),
  recipients: (text) => parsed(recipientList, readList(text), ([index]) => readList(text)[Number(index)] ?? text),
  firewall: readFirewall,
  backend: readBackend,
  heartbeat: readHeartbeat,
  ci: (text) =>
    text === 'github' || text === 'gitlab' ? text : refuse(text, 'no such service; choose github or gitlab'),
};

/** The flags that have no effect without others. */
const needs: Readonly<Partial<Record<Flag, Flags>>> = {
  bucket: { endpoint: 'the host of its store, such as s3.eu-west-1.amazonaws.com' },
  endpoint: { bucket: 'the name of the bucket' },
  region: { bucket: 'the name of the bucket' },
  certificate: { bucket: 'the name of the bucket' },
  recipients: { bucket: 'the bucket for the backups that these keys may restore' },
  firewall: { hosts: 'the machines that get the firewall' },
  ci: {
    hosts: 'the machines, because a cluster on a CI runner would end with its job',
    backend: "a bucket or an HTTP backend for Terraform's state, because a CI runner keeps no file",
  },
};

/** @throws SettingsError with every mistake, each after the name of its flag */
export function readFlags(flags: Flags): Values {
  const mistakes: string[] = [];
  const values = (Object.entries(flags) as [Flag, string][]).map(([flag, text]) => {
    try {
      return readValue(flag, text);
    } catch (error) {
      if (!(error instanceof SettingsError)) throw error;
      mistakes.push(...error.mistakes.map((mistake) => `--${flag} ${mistake}`));
      return {};
    }
  });
  if (mistakes.length > 0) throw new SettingsError(mistakes);
  return values.reduce((all, one) => ({ ...all, ...one }), {});
}

/** @throws SettingsError */
export function readValue(flag: Flag, text: string): Values {
  return { [flag]: readers[flag](text.trim()) };
}

/** @throws SettingsError if a value lacks another one */
export function completed({ name, bucket, backend, ...others }: Values): Project {
  const values = {
    ...others,
    ...(bucket !== undefined && bucket !== noBucket && { bucket }),
    ...(backend !== undefined && backend !== localState && { backend }),
  };
  const mistakes = (Object.keys(values) as Flag[]).flatMap((flag) =>
    Object.entries(needs[flag] ?? {})
      .filter(([needed]) => !(needed in values))
      .map(([needed, what]) => `--${flag} needs --${needed}; give it ${what}`),
  );
  mistakes.push(...endpointMistakes(values).map((cause) => `--endpoint ${cause}`));
  mistakes.push(...backendMistakes(values).map((cause) => `--backend ${cause}`));
  if (values.hosts !== undefined && bucket === undefined)
    mistakes.push(
      `--hosts needs --bucket; give it the S3 bucket for the backups, or write --bucket ${noBucket} if the data needs no backups`,
    );
  if (values.hosts !== undefined && values.firewall === undefined)
    mistakes.push(
      "--hosts needs --firewall; give it your clients' networks, such as 10.0.1.0/24, or write --firewall own if you have a firewall of your own",
    );
  if (name === undefined)
    mistakes.unshift("init has no terminal on which to ask for the cluster's name; give it as in --name shop-db");
  if (name === undefined || mistakes.length > 0) throw new SettingsError(mistakes);
  const region = values.region ?? amazonRegion(values.endpoint);
  return { name, ...values, ...(region !== undefined && { region }) };
}

/** The hosts of stores that give each bucket a host name of its own. A private store's host may well begin like its bucket. */
const publicStore =
  /^s3[.-].*\.|(^|\.)(digitaloceanspaces|storage\.googleapis|r2\.cloudflarestorage|linodeobjects|your-objectstorage|aliyuncs)\.com(:|$)/i;

/** A provider's console shows the bucket's own URL, and requests to that would name the bucket twice. */
export function endpointMistakes({ bucket, endpoint = '' }: Values): string[] {
  const [, first = '', store = ''] = /^([^.]+)\.(.+)$/.exec(endpoint) ?? [];
  const isOfBucket = first.toLowerCase() === bucket?.toLowerCase() && !/^s3$/i.test(first) && publicStore.test(store);
  if (!isOfBucket && !/^s3[.-].*amazonaws\.com/i.test(store)) return [];
  return [mistake(endpoint, `the host of the bucket ${first}, not that of its store; write ${store}`)];
}

export function backendMistakes({ backend, bucket }: Values): string[] {
  if (backend === localState || backend?.kind !== 's3') return [];
  const text = `s3://${backend.bucket}`;
  if (bucket === undefined || bucket === noBucket)
    return [
      mistake(
        text,
        'a bucket in the store of the backups, and there are no backups; add --bucket, or choose an HTTP backend',
      ),
    ];
  if (backend.bucket.toLowerCase() !== bucket.toLowerCase()) return [];
  const cause = "the bucket of the backups, which the state's keys must not reach, because pull requests get such keys";
  return [mistake(text, `${cause}; give the state a bucket of its own, such as ${text}-state`)];
}

/** Amazon refuses a request that is signed for another region than that of its endpoint. */
export function amazonRegion(endpoint = ''): string | undefined {
  return /[.-]([a-z]{2}(?:-[a-z]+)+-\d+)\.amazonaws\.com(?:\.cn)?(?::\d+)?$/.exec(endpoint)?.[1];
}

function readMachines(text: string): readonly Machine[] {
  const items = readList(text);
  const numbered = items.flatMap((item) => {
    const [, machine] = /^\d+=(.*)$/.exec(item) ?? [];
    const cause = `what precedes "=" is the SSH host, and init numbers the machines itself; write ${machine || 'the machine'} alone`;
    return machine === undefined ? [] : [mistake(item, cause)];
  });
  if (numbered.length > 0) throw new SettingsError(numbered);
  const entries = items.map((item, index) => {
    const [, ssh, address] = /^(.*?)=(.*)$/.exec(item) ?? [];
    return [index + 1, ssh === undefined ? item : { ssh, address }] as const;
  });
  const { data: hosts, error } = hostsSettings.safeParse(Object.fromEntries(entries));
  if (error === undefined) return machinesOf({ hosts }) ?? [];
  // the setting's advice is in the form of the prop
  const asItem = (advice: string) => advice.replace(/\{"ssh": "(.*)", "address": "(.*)"\}/, '$1=$2');
  throw new SettingsError(
    error.issues.map(({ path: [id], message }) => mistake(items[Number(id) - 1] ?? text, asItem(message))),
  );
}

function readFirewall(text: string): Firewall {
  const ranges = readList(text);
  if (ranges.length === 0)
    refuse(text, "no network; write your clients' network, such as 10.0.1.0/24, or own for a firewall of your own");
  return parsed(firewallSetting.unwrap(), text === 'own' ? text : ranges, ([index]) => ranges[Number(index)] ?? text);
}

function readBackend(text: string): AllValues['backend'] {
  if (text === localState) return text;
  const isBucket = /^s3:/i.test(text);
  // it may have a password or a token, so the message does not repeat it
  if (/[@?#]/.test(text))
    throw new SettingsError([
      'has a login, a query or a fragment, and main.ts must have no secret; ' +
        'write the URL without it, and give the login in ' +
        (isBucket ? 'AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY' : 'TF_HTTP_USERNAME and TF_HTTP_PASSWORD'),
    ]);
  if (isBucket) {
    const [, bucket] = /^s3:\/\/([\w-]+)\/*$/i.exec(text) ?? [];
    if (bucket !== undefined) return { kind: 's3', bucket };
    refuse(text, "not a bucket's name alone, without a dot or a path; write one such as s3://shop-state");
  }
  if (!/^https?:\/\//i.test(text) || !URL.canParse(text))
    refuse(
      text,
      `neither a bucket nor an HTTP backend; write s3://shop-state, https://state.example.com or ${localState}`,
    );
  return { kind: 'http', url: new URL(text).href.replace(/\/+$/, '') };
}

function readHeartbeat(text: string): boolean {
  if (/^(y|yes|n|no)$/i.test(text)) return /^y/i.test(text);
  // it may be the URL, so the message does not repeat it
  throw new SettingsError([
    "must be yes or no; the heartbeat's URL is a secret, which you give to the deploy in a variable that init names",
  ]);
}

/** The settings leave it to the store to refuse a URL such as s3://shop/backups, which is late for a new project. */
function plainName(schema: z.ZodType<string>, text: string, what: string): string {
  const name = parsed(schema, text, () => text);
  return /^[\w-]+$/.test(name)
    ? name
    : refuse(text, `has other characters than letters, digits, "-" and "_"; write ${what}`);
}

/** @param partAt the text that the user gave for a path within `value` */
function parsed<T>(schema: z.ZodType<T>, value: unknown, partAt: (path: readonly PropertyKey[]) => string): T {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  throw new SettingsError(result.error.issues.map(({ path, message }) => mistake(partAt(path), message)));
}

function refuse(text: string, cause: string): never {
  throw new SettingsError([mistake(text, cause)]);
}

export function mistake(text: string, cause: string): string {
  return `${JSON.stringify(cut(text))}: ${cause}`;
}
