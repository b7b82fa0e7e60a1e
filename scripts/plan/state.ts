/** Compares the declared cluster with the standalone stack's Terraform state, which is much faster than a plan. Pure. */
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { catalogOf, encodeCatalog } from '../../cluster/catalog.js';
import { trialHash } from '../../cluster/container-definition.js';
import type { HookCluster } from '../../cluster/hook-input.js';
import { hookResource, type HookName } from '../../cluster/hooks.js';
import { boundAddress, onMachine } from '../../cluster/hosts.js';
import { settingTriggers } from '../../cluster/join-triggers.js';
import { placementTriggers } from '../../cluster/preferred-primary.js';
import type { ClusterSettings } from '../../cluster/settings/schema.js';
import { definitionLabel, exportersOf } from '../../cluster/topology.js';
import { orUndefined } from '../lib/errors.js';

/** A state has the type of a hook's values beside them. */
const dynamic = z.object({ value: z.record(z.string(), z.unknown()) }).nullish();
const attributes = z.object({
  input: dynamic,
  triggers_replace: dynamic,
  labels: z.array(z.object({ label: z.string(), value: z.string() })).nullish(),
  env: z.array(z.string()).nullish(),
  ports: z.array(z.object({ external: z.number(), ip: z.string().optional() })).nullish(),
});
const instance = z.object({ status: z.string().optional(), attributes });
const schema = z.object({
  resources: z.array(z.object({ type: z.string(), name: z.string(), instances: z.array(instance) })).default([]),
});

/**
 * False only if the state has no cluster, or has every setting as declared. What has happened to the containers since is
 * not looked at. A database to drop always counts, because it may have come back.
 */
export function isDeclaredDifferently(state: string, cluster: HookCluster, settings: ClusterSettings): boolean {
  const resources = resourcesIn(state);
  if (resources === undefined) return true;
  if (!resources.some(({ type }) => type === 'docker_volume')) return false;
  const find = (type: string, name: string) => {
    const [first] = resources.find((one) => one.type === type && one.name === name)?.instances ?? [];
    return first?.status === 'tainted' ? undefined : first?.attributes;
  };
  const hookNamed = (hook: HookName, slot?: number) => find('terraform_data', hookResource(hook, slot));
  const triggers = (hook: HookName, slot?: number) => hookNamed(hook, slot)?.triggers_replace?.value ?? {};
  const container = (name: string) => find('docker_container', name);
  const first = cluster.nodes[0]?.id;
  // all machines have the same companions
  const [rw = '', metrics = ''] = ['rw', 'exporter'].map((name) => onMachine(name, cluster.machines && first));
  const port = (name: string) => container(name)?.ports?.[0]?.external;
  const { nodes, definitions, reloadable, backup, protectData, poolers } = cluster;
  const bound = boundAddress(
    settings.bindAddress,
    cluster.machines?.find(({ id }) => id === first),
  );
  const catalog = catalogOf(settings);
  if (catalog !== undefined && catalog.drop.length > 0) return true;
  const pairs = [
    [triggers('join')['nodes'], nodes.map(({ id }) => id).join(',')],
    [triggers('join')['settings'], reloadable],
    [triggers('join')['backup'], JSON.stringify(backup)],
    [triggers('join')['tls'], settingTriggers(cluster)['tls']],
    // has the memory limit, which is no part of a container's definition
    [triggers('trial', first)['settings'], trialHash(cluster)],
    [hookNamed('protect')?.input?.value['protected'] === 'yes', protectData],
    [triggers('catalog')['declared'], catalog && encodeCatalog(catalog)],
    ...nodes.map(({ id, name }) => [
      container(name)?.labels?.find(({ label }) => label === definitionLabel)?.value,
      definitions[String(id)],
    ]),
    [port(rw), poolers?.[0]?.port],
    [container(rw)?.ports?.[1]?.external, poolers?.[0]?.sessionPort],
    [container(rw)?.env?.includes(`PGRAFT_POOL_SIZE=${settings.pooler?.connections ?? ''}`), poolers && true],
    [port(metrics), exportersOf(cluster)[0]?.port],
    // with hosts, no server's definition has it
    ...[rw, metrics].flatMap((name) => container(name)?.ports ?? []).map(({ ip }) => [ip, bound]),
    ...Object.entries(placementTriggers(cluster)).map(([name, text]) => [triggers('version')[name], text]),
    ...(['names', 'lacks'] as const).map((name) => [triggers('join')[name], settingTriggers(cluster)[name]]),
  ];
  return pairs.some(([deployed, declared]) => !isDeepStrictEqual(deployed, declared));
}

function resourcesIn(state: string): z.infer<typeof schema>['resources'] | undefined {
  // Terraform creates an empty file in order to lock it
  if (state === '') return [];
  return orUndefined(() => schema.parse(JSON.parse(state)).resources);
}
