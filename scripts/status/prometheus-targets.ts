/** A cluster's targets in the form of Prometheus' file-based discovery, labelled as monitoring/alerts.yml needs. Pure. */
import { addressOf, insideEndpoint, type Endpoint } from '../../cluster/endpoints.js';
import { isActive, onMachine } from '../../cluster/hosts.js';
import { containerName } from '../../cluster/topology.js';
import type { ClusterObjects } from '../access/docker.js';

export interface TargetGroup {
  readonly targets: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
}

export interface Targets {
  readonly groups: readonly TargetGroup[];
  /** Why something is left out, and what to do. */
  readonly omissions: readonly string[];
}

interface Server {
  readonly instance: string;
  /** As its exporter knows it. */
  readonly host: string;
  readonly health: Endpoint | undefined;
  readonly exporter: { readonly instance: string; readonly endpoint: Endpoint } | undefined;
}

/** @param inside Prometheus runs on the cluster's network. Without effect with `hosts` */
export function prometheusTargets(prefix: string, objects: ClusterObjects, inside: boolean): Targets {
  const servers = objects.machines === undefined ? onOneMachine(objects, inside) : onMachines(prefix, objects);
  const group = (job: string, instance: string, endpoint: Endpoint, more = {}): TargetGroup => ({
    targets: [addressOf(endpoint)],
    labels: { job, cluster: prefix, instance, ...more },
  });
  const exporters = new Map(
    servers.flatMap(({ exporter }) => (exporter ? [[exporter.instance, exporter.endpoint]] : [])),
  );
  const groups = [
    ...servers.flatMap(({ instance, health }) =>
      health ? group('pgraft', instance, health, { __scrape_interval__: '5s', __scrape_timeout__: '5s' }) : [],
    ),
    ...servers.flatMap(({ instance, host, exporter }) =>
      exporter
        ? group('pgraft-postgres', instance, exporter.endpoint, { __metrics_path__: '/probe', __param_target: host })
        : [],
    ),
    ...[...exporters].map(([instance, endpoint]) => group('pgraft-disk', instance, endpoint)),
  ];
  const omissions = [
    ...(servers.some(({ health }) => health === undefined)
      ? [
          "the servers' own metrics are not published; set healthPort, or run Prometheus on the cluster's network and give --container",
        ]
      : []),
    ...(objects.exporter !== undefined && exporters.size === 0
      ? ['the exporters listen on loopback; set bindAddress to "machine", and deploy']
      : []),
  ];
  return { groups, omissions };
}

function onOneMachine({ containers, exporter }: ClusterObjects, inside: boolean): Server[] {
  const published = (host: string | undefined, port: number | undefined) =>
    host === undefined || port === undefined ? undefined : { host, port };
  const endpoint =
    exporter && (inside ? insideEndpoint('exporter', exporter.container) : published(exporter.host, exporter.port));
  return containers.map(({ container, postgres, healthPort }) => ({
    instance: container,
    host: container,
    health: inside ? insideEndpoint('health', container) : published(postgres?.host, healthPort),
    exporter: exporter && endpoint && { instance: exporter.container, endpoint },
  }));
}

/** A machine that is down stays a target, or no alert would tell of it. All have the same ports. */
function onMachines(prefix: string, { machines = [], containers, exporter }: ClusterObjects): Server[] {
  const healthPort = containers[0]?.healthPort;
  const port = exporter?.isOnLoopback === true ? undefined : exporter?.port;
  return machines.filter(isActive).map(({ id, address: host }) => ({
    instance: containerName(prefix, id),
    host,
    health: healthPort === undefined ? undefined : { host, port: healthPort },
    exporter:
      port === undefined ? undefined : { instance: onMachine(`${prefix}-exporter`, id), endpoint: { host, port } },
  }));
}
