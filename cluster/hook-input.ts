/**
 * The contract between `constructs/`, which declares the hooks, and `scripts/hooks/`, which implements them. Terraform
 * passes two environment variables, both JSON:
 *
 * - PGRAFT_HOOK_INPUT: the resource's own `input`. A destroy hook may refer only to `self`, so it gets the input from
 *   the state: the node *as it was deployed*.
 * - PGRAFT_HOOK_CLUSTER: the cluster *as declared now*, a literal in the provisioner. Provisioners are not part of the
 *   state, so it can change without changing any resource.
 *
 * A destroy hook therefore knows both the node that goes and the nodes that stay.
 */
import { gunzipSync } from 'node:zlib';
import * as z from 'zod';
import { decodeCatalog, type Catalog } from './catalog.js';
import { hookNames, hookTable, nodeId, type HookName, type InputOf } from './hooks.js';
import { backupSettings } from './settings/backup.js';
import { restoreRequest } from './settings/restore.js';
import { standbySettings } from './settings/standby.js';

/** Environment variable with the resource's input. */
export const hookInputVariable = 'PGRAFT_HOOK_INPUT';

/** Environment variable with the cluster as declared now. */
export const hookClusterVariable = 'PGRAFT_HOOK_CLUSTER';

/** Environment variable with which Guard in a user's stack learns of that stack. */
export const hookStackVariable = 'PGRAFT_HOOK_STACK';

/** Environment variable with the declared catalog or logins, compressed: Linux allows a variable 128 KiB. */
export const hookDeclarationVariable = 'PGRAFT_HOOK_DECLARATION';

/** Environment variable with Terraform's directory, relative to the hook's, for hooks that read the state's marker. */
export const hookDirectoryVariable = 'PGRAFT_HOOK_DIRECTORY';

/** Environment variable with which Identity gets the marker's id. */
export const hookMarkerVariable = 'PGRAFT_HOOK_MARKER';

/** Environment variable with which `start --begin-empty` gives the hooks the prefix of its cluster. */
export const hookBeginEmptyVariable = 'PGRAFT_HOOK_BEGIN_EMPTY';

/** From a command that applies a plan which it has reviewed: the trials of settings that have passed in that review. */
export const hookTrialsVariable = 'PGRAFT_HOOK_TRIALS';

const hookInput = z.discriminatedUnion('hook', hookNames.map(inputSchema) as [ReturnType<typeof inputSchema>]);

function inputSchema(hook: HookName) {
  return z.strictObject({ hook: z.literal(hook), prefix: z.string(), ...hookTable[hook].input });
}

const exporter = z.strictObject({ container: z.string(), port: z.int(), machine: nodeId.optional() });

export const hookClusterSchema = z.strictObject({
  prefix: z.string(),
  network: z.string(),
  alias: z.string(),
  bindAddress: z.string(),
  nodes: z
    .array(
      z.strictObject({
        id: nodeId,
        name: z.string(),
        container: z.string(),
        volume: z.string(),
        hostname: z.string(),
        address: z.string().optional(),
        postgresPort: z.int(),
        raftPort: z.int(),
        healthPort: z.int().optional(),
        raftAddress: z.string(),
        reportReplica: z.literal(true).optional(),
      }),
    )
    .min(1)
    .readonly(),
  /** In all states; `nodes` has the active ones. @default - all servers run on the local engine */
  machines: z
    .array(
      z.strictObject({
        id: nodeId,
        ssh: z.string(),
        address: z.string(),
        name: z.string().optional(),
        zone: z.string().optional(),
        state: z.enum(['active', 'leaving', 'lost']),
      }),
    )
    .readonly()
    .optional(),
  /** A `Firewall`, only with `machines`. @default - the code says nothing, and no port is closed */
  firewall: z.union([z.literal('own'), z.array(z.string()).readonly()]).optional(),
  /** An id or a zone. @default - no server is preferred */
  preferredPrimary: z.union([nodeId, z.string()]).optional(),
  /** @default - there are none */
  poolers: z
    .array(
      z.strictObject({
        name: z.string(),
        container: z.string(),
        leads: z.enum(['primary', 'standby']),
        port: z.int(),
        sessionPort: z.int().optional(),
        sessionChoice: z.enum(['default', 'free']).optional(),
        machine: nodeId.optional(),
      }),
    )
    .readonly()
    .optional(),
  /** @default - there is none */
  exporter: exporter.optional(),
  /** With `machines`, in place of `exporter`. @default - there are none */
  exporters: z.array(exporter).readonly().optional(),
  /** The definition hash of each node, by id. Its container has the same hash in a label. */
  definitions: z.record(z.string(), z.string()),
  /** The configuration with which the trial starts PostgreSQL. */
  server: z.strictObject({
    /** Tag of the image. */
    image: z.string(),
    /** The image's build arguments. */
    buildArguments: z.record(z.string(), z.string()),
    /** Memory limit in MiB, 0 for none. */
    memory: z.int(),
    /** The environment of the first node, as `NAME=value`. */
    environment: z.array(z.string()),
    /** The container's attributes that come straight from a setting. @default - none */
    attributes: z.record(z.string(), z.string()).optional(),
    /** Each is a `PackageFile`. The servers do not store them. @default - `packages` has no file */
    packageFiles: z
      .array(
        z.strictObject({
          path: z.string(),
          fingerprint: z.string().optional(),
          architecture: z.string().optional(),
          problem: z.string().optional(),
        }),
      )
      .readonly()
      .optional(),
    /** The setting `imageRepository`, which is for the companions' images too. @default - the images are built */
    repository: z.string().optional(),
  }),
  /** The reloadable PostgreSQL settings, as lines of postgresql.conf. */
  reloadable: z.string(),
  /** @default - there are none */
  backup: backupSettings,
  /** The cluster has `hosts`, and `backup: false`. The servers do not store it. @default - it has not said so */
  declinesBackup: z.literal(true).optional(),
  /** @default - it follows no cluster */
  standbyOf: standbySettings,
  /** The name of the variable with its URL, which is always this cluster's own. @default - it makes no calls */
  heartbeat: z.string().optional(),
  /** A `DeclaredTls`. @default - there is no TLS */
  tls: z
    .strictObject({
      names: z.array(z.string()).readonly(),
      required: z.boolean(),
      certificate: z.string().optional(),
      key: z.string().optional(),
      ca: z.string().optional(),
      files: z.string().optional(),
      clusterName: z.string().optional(),
      lacks: z.array(z.string()).readonly().optional(),
    })
    .optional(),
  /** The declared settings that must be at least as high on a standby as on the primary (R20). */
  limits: z.record(z.string(), z.string()),
  /** The cluster is a construct in a user's stack. @default - it is standalone */
  ownStack: z.literal(true).optional(),
  /** The backup to begin with if no volume has data. @default - an empty database */
  restoreFrom: restoreRequest.optional(),
  /** The prop of that name. @default - a cluster that has formed never begins again without data */
  beginEmpty: z.string().optional(),
  /** The databases that this deploy drops. @default - none */
  dropDatabases: z.array(z.string()).optional(),
  /** The settings of those names, for a deploy that upgrades PostgreSQL. */
  maxUpgradePause: z.int().optional(),
  upgradeWithoutBackup: z.boolean().optional(),
  /** This deploy may remove the volumes of a majority. */
  shrinkBelowMajority: z.boolean(),
  /** The volumes are to be protected once this deploy is done. */
  protectData: z.boolean(),
});

/** The cluster as declared now: a `ClusterTopology` plus the desired configuration of its servers. */
export type HookCluster = z.infer<typeof hookClusterSchema>;

/** The arguments of a hook. */
export interface HookCall<H extends HookName> {
  readonly input: InputOf<H>;
  readonly cluster: HookCluster;
}

/**
 * Read what Terraform handed to hook `hook`.
 *
 * @param env the process environment
 * @throws Error naming the variable, when it is missing, is not JSON, or belongs to another hook
 */
export function readHookCall<H extends HookName>(
  hook: H,
  env: Readonly<Record<string, string | undefined>>,
): HookCall<H> {
  const input = parse(hookInputVariable, hookInput, env);
  if (input.hook !== hook) {
    throw new Error(
      `${hookInputVariable} is for the hook "${input.hook}", not "${hook}"; run hooks through cdktf deploy`,
    );
  }
  return { input: input as InputOf<H>, cluster: readHookCluster(env) };
}

/** The cluster alone, for code that any hook may run. @throws as readHookCall */
export function readHookCluster(env: Readonly<Record<string, string | undefined>>): HookCluster {
  return parse(hookClusterVariable, hookClusterSchema, env);
}

const stack = z.strictObject({
  /** Where Terraform runs, absolute. */
  directory: z.string(),
  /** The clusters that the stack declares now. */
  prefixes: z.array(z.string()),
});

/** Undefined in the standalone stack. */
export function readHookStack(env: Readonly<Record<string, string | undefined>>): z.infer<typeof stack> | undefined {
  return env[hookStackVariable] === undefined ? undefined : parse(hookStackVariable, stack, env);
}

/** The hook's trigger `declared`. @throws as readHookCall */
export function readHookDeclaration(env: Readonly<Record<string, string | undefined>>): string {
  return gunzipSync(Buffer.from(textOf(hookDeclarationVariable, env), 'base64')).toString();
}

/** For the hooks that reconcile; undefined if no role and no database is declared. @throws as readHookCall */
export function readHookCatalog(env: Readonly<Record<string, string | undefined>>): Catalog | undefined {
  return env[hookDeclarationVariable] === undefined ? undefined : decodeCatalog(readHookDeclaration(env));
}

/** @throws as readHookCall */
export function readHookMarker(env: Readonly<Record<string, string | undefined>>): string {
  return textOf(hookMarkerVariable, env);
}

function textOf(variable: string, env: Readonly<Record<string, string | undefined>>): string {
  const text = env[variable];
  if (text !== undefined) return text;
  throw new Error(`${variable} is not set: hooks are called by Terraform; run them through cdktf deploy or destroy`);
}

function parse<T>(variable: string, schema: z.ZodType<T>, env: Readonly<Record<string, string | undefined>>): T {
  const result = schema.safeParse(json(variable, textOf(variable, env)));
  if (!result.success) throw new Error(`${variable} is not what hooks expect: ${z.prettifyError(result.error)}`);
  return result.data;
}

function json(variable: string, text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new Error(`${variable} is not JSON: ${text}`, { cause: error });
  }
}
