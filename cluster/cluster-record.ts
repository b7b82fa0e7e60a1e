/**
 * The local record of a cluster's deploys: `cluster.json` in the cluster's directory. Hooks and commands write it
 * through scripts/state/deploy-record.ts, and a destroy removes it.
 */
import { dirname, resolve } from 'node:path';
import * as z from 'zod';
import { compareVersions, isVersion, programVersion } from '../base/version.mjs';
import { firewallSetting } from './settings/firewall.js';
import { hostsSettings } from './settings/hosts.js';
import { restoreRequest } from './settings/restore.js';
import { stateDirectory } from './state-path.js';
import { parsed, rewriteFix } from './record-file.js';
import { readFormerRecord } from '../scripts/migrations/former-files.js';

const firstDeploy = z.strictObject({
  /** 1 for the first attempt. */
  attempt: z.int(),
  /** The cluster has formed. */
  finished: z.boolean(),
  /** Join has begun, so a server may be a member, and it is not finished. */
  joins: z.literal(true).optional(),
  /** `start --begin-empty` has begun it, and it is not finished. */
  beginsEmpty: z.literal(true).optional(),
});

const tried = z.strictObject({
  /** Hash of the image and the settings. */
  settings: z.string(),
  /** Why the trial failed, if it did. */
  problem: z.string().optional(),
  /** The Terraform process that made it. */
  run: z.object({ pid: z.int(), started: z.string() }).optional(),
});

const schema = z.strictObject({
  /** The version that the last deploy from here has recorded on the servers. */
  version: z.string().refine(isVersion).optional(),
  /** Begun by the hook Guard before anything is created, finished by Join. */
  firstDeploy: firstDeploy.optional(),
  /** A deploy by npm start has begun and not succeeded, so unmanaged objects are its leftovers. */
  unfinished: z.literal(true).optional(),
  /** Releases up to 0.4.0 have written this list of containers. Nothing uses it. */
  unmanaged: z.array(z.string()).readonly().optional(),
  /** The ids of the latest deploys of a standalone cluster from here, and its state's revision at the last of them. */
  lastDeploy: z.strictObject({ ids: z.array(z.string()), lineage: z.string(), serial: z.int() }).optional(),
  /** Failover was paused by a hook, not by the user (scripts/migrations/untimed-pause.ts). */
  failoverPaused: z.literal(true).optional(),
  /** The last trial start of PostgreSQL with the declared image and settings. */
  tried: tried.optional(),
  /** npm run restore has begun to bring this cluster back. Until it has formed, no deploy gives it empty data. */
  restore: restoreRequest.optional(),
  /** The machines as last declared. Commands use them when no source of the settings names any. */
  hosts: hostsSettings,
  /** That setting of a standalone cluster, as last declared. It counts only together with `hosts` of this record. */
  firewall: firewallSetting,
  /** The ids of machines that were marked lost, and have not been seen empty since. */
  givenUp: z.array(z.int()).readonly().optional(),
});

export type ClusterRecord = Readonly<z.infer<typeof schema>>;

export function recordPath(root: string, prefix: string): string {
  return resolve(root, stateDirectory(prefix), 'cluster.json');
}

/** @throws SettingsError when a file is damaged */
export function readRecord(path: string): ClusterRecord {
  const record = parsed(
    path,
    z.preprocess(withoutNewerFields, schema),
    rewriteFix('{"firstDeploy": {"attempt": 1, "finished": true}}'),
  );
  return record ?? readFormerRecord(dirname(path));
}

/**
 * The number of this attempt at the first deploy. It is frozen before any server can be a member: a new number replaces
 * Guard, and Terraform then removes all outdated servers before it creates one (decision 0006).
 */
export function currentAttempt(last: ClusterRecord['firstDeploy']): number {
  if (last === undefined) return 1;
  return last.finished || last.joins === true ? last.attempt : last.attempt + 1;
}

/** A newer version's record is not damaged: commands must get far enough to read the cluster, or to name that version. */
function withoutNewerFields(record: unknown): unknown {
  const version = z.object({ version: schema.shape.version }).safeParse(record).data?.version;
  if (version === undefined || compareVersions(version, programVersion()) <= 0) return record;
  const fields: Partial<Record<string, z.ZodType>> = schema.shape;
  return Object.fromEntries(
    Object.entries(record as object).filter(([key, value]) => fields[key]?.safeParse(value).success),
  );
}
