/** A declared cluster, and what servers that run it answer. */
import { hookCluster } from '../../../../cluster/container-definition.js';
import type { HookCluster } from '../../../../cluster/hook-input.js';
import { parseSettings } from '../../../../cluster/settings/sources.js';
import type { Container } from '../../../../scripts/access/docker.js';
import type { ServerFacts } from '../../../../scripts/access/server-facts.js';
import { container } from '../fakes.js';

export const alterSystemFile = '/var/lib/postgresql/17/main/postgresql.auto.conf';
export const reloadableFile = '/var/lib/postgresql/cluster/settings.conf';

export function declare(context: Record<string, unknown> = {}, image = 'i:1'): HookCluster {
  return hookCluster(parseSettings({ context }), image);
}

/** The container of server `node`, as a deploy of `cluster` has made it. */
export function deployed({ server, definitions }: HookCluster, node = 1): Container {
  const packages = server.buildArguments['PACKAGES']?.split(' ') ?? [];
  const { image, environment } = server;
  return container(node, { image, environment, packages, definition: definitions[node] });
}

type Running = ServerFacts['running'][string];

export function running(setting: string, changes: Partial<Running> = {}): Running {
  return { setting, unit: '', context: 'postmaster', source: 'default', file: '', pending: false, ...changes };
}

export function entry(name: string, value: string, file: string, error = ''): ServerFacts['files'][number] {
  return { name, value, file, applied: error === '', error };
}

/** Those of a primary with PostgreSQL's defaults. */
export function facts(changes: Partial<ServerFacts> = {}): ServerFacts {
  const none = { logicalSlots: [], validSlots: [], tablespaces: [], prepared: [], files: [], rejected: [] };
  const counts = { consumers: 0, origins: 0, subscriptions: 0 };
  return { standby: false, ...none, ...counts, slots: [], overflowed: [], running: {}, ...changes };
}
