/** Gives the servers the heartbeat's URL. It is a secret, so it is kept only in their record, and no message has it. */
import * as z from 'zod';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { projectEnvironment } from '../../../cluster/settings/load.js';
import type { Docker } from '../../access/docker.js';
import type { Observation } from '../../access/observation.js';
import { observeRecords, recordsIn, writeServerRecord, type RecordKind } from '../../access/server-records.js';
import { orUndefined, UserError } from '../../lib/errors.js';
import { projectDirectory } from '../../lib/paths.js';
import type { Tools } from '../shared/tools.js';

/** images/server/node/loop/heartbeat.sh reads it. It is emptied and never removed, or an old copy would count again. */
const heartbeatRecord: RecordKind<{ readonly url?: string | undefined }> = {
  name: 'heartbeat',
  schema: z.object({ url: z.string().optional() }),
};

type Calling = Pick<HookCluster, 'prefix' | 'heartbeat'>;

interface Comparison {
  /** Why the declared heartbeat has no URL, with the fix. */
  readonly refusal?: string;
  /** What the servers' record has to become. @default - it stays */
  readonly change?: { readonly url?: string };
}

/** heartbeatChangeIn() for a caller without an observation. */
export async function compareHeartbeat(cluster: Calling, docker: Docker): Promise<Comparison> {
  return heartbeatChangeIn(cluster, await observeRecords(cluster.prefix, docker));
}

/** The variable overrides the servers' URL, which is how users change it. @throws RecordsUnansweredError */
export function heartbeatChangeIn({ heartbeat: variable }: Calling, seen: Observation<'records'>): Comparison {
  const stored = () => recordsIn(seen).get(heartbeatRecord)?.url;
  if (variable === undefined) return stored() === undefined ? {} : { change: {} };
  const text = projectEnvironment(projectDirectory)[variable]?.trim() ?? '';
  if (text === '') {
    if (stored() !== undefined) return {};
    return {
      refusal: `the URL of the heartbeat is not known; set ${variable} in the environment or in .env, or remove the setting heartbeat`,
    };
  }
  // the parser would drop a line feed, and so join two lines to a URL that nobody has meant
  const url = /^https?:\/\/\S+$/i.test(text) ? orUndefined(() => new URL(text).href) : undefined;
  if (url === undefined)
    return {
      refusal: `${variable} is not a URL that begins with https:// or http:// and has no spaces; correct it in the environment or in .env. Its value is a secret, and is not shown`,
    };
  return url === stored() ? {} : { change: { url } };
}

/** Call it under the cluster's lock. @returns whether the servers have got a new URL @throws UserError */
export async function applyHeartbeat(cluster: Calling, { docker, report }: Tools): Promise<boolean> {
  const { refusal, change } = await compareHeartbeat(cluster, docker);
  if (refusal !== undefined) throw new UserError(refusal);
  if (change === undefined) return false;
  const title =
    change.url === undefined
      ? 'the heartbeat is turned off, and its URL is deleted'
      : 'the servers have the URL of the heartbeat';
  await report.step(title, async () => writeServerRecord(cluster.prefix, docker, heartbeatRecord, change));
  return change.url !== undefined;
}
