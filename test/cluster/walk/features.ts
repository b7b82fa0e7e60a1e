/** What a team turns on and off in its code, and the props that result. Pure. */
import type { Key } from '../../../cluster/settings/schema.js';
import { wholeProps } from '../../support/lived-in/declaration.js';

interface Described {
  /** The one that the review must name. */
  readonly setting: Key | `${Key}.${string}`;
  /** Another feature. */
  readonly needs?: string;
  /** Each site has its own choice, because two cores are too few for two large clusters. @default - both have it */
  readonly isOwn?: true;
  /** What a review must warn of when it is turned on, and off. */
  readonly warnsOn?: RegExp;
  readonly warnsOff?: RegExp;
}

const table = {
  three: { setting: 'nodes', isOwn: true, warnsOff: /which is a majority/ },
  report: { setting: 'reportReplicas', needs: 'three', isOwn: true },
  preferred: { setting: 'preferredPrimary', needs: 'three', isOwn: true, warnsOn: /leadership returns/ },
  port: { setting: 'postgresPort', warnsOn: /have to use other addresses/, warnsOff: /have to use other addresses/ },
  bind: { setting: 'bindAddress', warnsOn: /have to use other addresses/, warnsOff: /have to use other addresses/ },
  health: { setting: 'healthPort' },
  memory: { setting: 'memory', warnsOn: /memory limit falls/ },
  shm: { setting: 'sharedMemory' },
  cpus: { setting: 'cpus' },
  library: { setting: 'preloadLibraries' },
  reload: { setting: 'postgresSettings.work_mem' },
  limit: { setting: 'postgresSettings.max_connections' },
  logical: { setting: 'logicalReplication', warnsOff: /logical/i },
  consumers: { setting: 'maxConsumers' },
  rate: { setting: 'maxCopyRate' },
  crm: { setting: 'databases.crm' },
  locked: { setting: 'roles.auditor.login', warnsOn: /auditor/ },
  certificate: { setting: 'roles.billing.clientCertificate', needs: 'tls', warnsOn: /billing/, warnsOff: /billing/ },
  allow: { setting: 'allowFrom', warnsOn: /allowFrom is narrowed/, warnsOff: /is widened/ },
  recipient: { setting: 'backup.recipients', warnsOn: /recipient/i, warnsOff: /recipient/i },
  days: { setting: 'backup.days', warnsOn: /days/ },
  pooler: { setting: 'pooler', warnsOff: /pooler/i },
  exporter: { setting: 'exporter', warnsOff: /exporter goes/ },
  tls: { setting: 'tls', warnsOff: /TLS/ },
  required: { setting: 'requireTls', needs: 'tls', warnsOn: /without TLS are refused/ },
  protect: { setting: 'protectData', warnsOff: /protect/i },
  patched: { setting: 'patchDate' },
  registry: { setting: 'imageRepository' },
  heartbeat: { setting: 'heartbeat', warnsOff: /heartbeat is turned off/ },
} as const satisfies Record<string, Described>;

export type Feature = keyof typeof table;

export const features: Readonly<Record<Feature, Described>> = table;
export const featureNames = Object.keys(table) as readonly Feature[];

/** The first of a range each. */
export interface Ports {
  readonly postgres: number;
  readonly otherPostgres: number;
  readonly raft: number;
  readonly health: number;
  /** The two pools, the session address and the exporter. */
  readonly companions: number;
}

/** What the code names outside itself. */
export interface Surroundings {
  readonly ports: Ports;
  readonly s3: object;
  readonly recipients: readonly string[];
  readonly repository: string;
  /** The name of the variable that has the URL of this site's heartbeat. */
  readonly heartbeat: string;
}

export const otherAddress = '127.0.0.2';
export const patchDate = '2027-01-05';

/** Whether each feature has the one that it needs. */
export function isValid(on: readonly Feature[]): boolean {
  return on.every((feature) => [undefined, ...on].some((other) => other === features[feature].needs));
}

export function serversOf(on: readonly Feature[]): number {
  return on.includes('report') ? 4 : on.includes('three') ? 3 : 1;
}

export function propsOf(on: readonly Feature[], { ports, s3, recipients, repository, heartbeat }: Surroundings) {
  const where = <T>(feature: Feature, value: T) => (on.includes(feature) ? value : undefined);
  const { roles, databases, packages, preloadLibraries, postgresSettings } = wholeProps();
  return {
    nodes: serversOf(on),
    reportReplicas: where('report', [4]),
    preferredPrimary: where('preferred', 2),
    postgresPort: where('port', ports.otherPostgres) ?? ports.postgres,
    raftPort: ports.raft,
    bindAddress: where('bind', otherAddress),
    healthPort: where('health', ports.health),
    memory: where('memory', 1024),
    sharedMemory: where('shm', 256),
    cpus: where('cpus', 1.5),
    packages,
    preloadLibraries: [...preloadLibraries, ...(where('library', ['auto_explain']) ?? [])],
    postgresSettings: { ...postgresSettings, work_mem: where('reload', '9MB'), max_connections: where('limit', 120) },
    logicalReplication: where('logical', true),
    maxConsumers: where('consumers', 30),
    maxCopyRate: where('rate', 200),
    roles: {
      ...roles,
      billing: { readOnly: ['shop'], clientCertificate: where('certificate', true) },
      auditor: { readOnly: ['shop'], login: where('locked', false) },
      crm: where('crm', {}),
    },
    databases: { ...databases, crm: where('crm', { owner: 'crm' }) },
    // the ranges from which Docker takes its subnets
    allowFrom: where('allow', ['172.16.0.0/12', '192.168.0.0/16']),
    backup: { s3, recipients: recipients.slice(0, where('recipient', 2) ?? 1), days: where('days', 7) },
    pooler: where('pooler', { port: ports.companions, sessionPort: ports.companions + 2 }),
    exporter: where('exporter', { port: ports.companions + 3 }),
    tls: where('tls', true),
    requireTls: where('required', true),
    protectData: where('protect', true),
    patchDate: where('patched', patchDate),
    imageRepository: where('registry', repository),
    heartbeat: where('heartbeat', heartbeat),
  };
}
