/**
 * Lists a cluster through the engine's HTTP API. A deploy does that dozens of times, and with the docker command each
 * listing takes four processes. Whatever is unusual is left to that command, which also explains failures.
 */
import { get } from 'node:http';
import { text } from 'node:stream/consumers';
import * as z from 'zod';
import { defaultHost } from '../../base/provider-engine.mjs';
import { chosenEngine } from '../../cluster/docker-engine.js';
import { clusterLabel } from '../../cluster/topology.js';

/** What an engine has of one cluster. */
export interface RawListing {
  /** The JSON of `docker container inspect`. */
  readonly inspected: string;
  readonly volumes: readonly string[];
  /** All of the engine, each as name, id and cluster. */
  readonly networks: readonly (readonly string[])[];
}

/** Milliseconds. An engine that hangs is then waited for a second time, by the docker command. */
const deadline = 2_000;

const containerList = z.array(z.object({ Id: z.string() }));
const volumeList = z.object({ Volumes: z.array(z.object({ Name: z.string() })).nullable() });
const networkList = z.array(
  z.object({ Name: z.string(), Id: z.string(), Labels: z.record(z.string(), z.string()).nullish() }),
);

/** That of the engine which the docker command and Terraform's provider use; undefined if it has none. */
export function engineSocket(env: NodeJS.ProcessEnv = process.env): string | undefined {
  return /^unix:\/\/(.+)$/.exec(chosenEngine(env)?.host ?? defaultHost)?.[1];
}

/** Undefined after any failure, and if there is no container: only the docker command says that a cluster is absent. */
export async function listThroughApi(socketPath: string, prefix: string): Promise<RawListing | undefined> {
  const signal = AbortSignal.timeout(deadline);
  const read = async (path: string) => request({ socketPath, path, signal });
  const list = async <T>(path: string, schema: z.ZodType<T>) => schema.parse(JSON.parse(await read(path)));
  const filters = `filters=${encodeURIComponent(JSON.stringify({ label: [`${clusterLabel}=${prefix}`] }))}`;
  try {
    const [containers, { Volumes }, networks] = await Promise.all([
      list(`/containers/json?all=1&${filters}`, containerList),
      list(`/volumes?${filters}`, volumeList),
      list('/networks', networkList),
    ]);
    if (containers.length === 0) return undefined;
    const inspected = await Promise.all(containers.map(async ({ Id }) => read(`/containers/${Id}/json`)));
    return {
      inspected: `[${inspected.join()}]`,
      volumes: (Volumes ?? []).map(({ Name }) => Name).sort(),
      networks: networks.map(({ Name, Id, Labels }) => [Name, Id, Labels?.[clusterLabel] ?? '']),
    };
  } catch {
    return undefined;
  }
}

async function request(options: { socketPath: string; path: string; signal: AbortSignal }): Promise<string> {
  return new Promise((resolve, reject) => {
    get({ ...options, agent: false }, (response) => {
      text(response).then((body) => {
        if (response.statusCode === 200) resolve(body);
        else reject(new Error(body));
      }, reject);
    }).on('error', reject);
  });
}
