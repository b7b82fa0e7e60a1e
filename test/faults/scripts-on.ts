/** What our scripts are given to work on a cluster of the fault tests. */
import { rmSync } from 'node:fs';
import { clusterTopology, type ClusterTopology } from '../../cluster/topology.js';
import { clusterDirectory, projectDirectory } from '../../scripts/lib/paths.js';
import { systemClock } from '../../scripts/lib/clock.js';
import { lineReport } from '../../scripts/lib/report.js';
import { generateSecrets } from '../../scripts/state/secrets.js';
import { openDocker } from '../../scripts/access/docker.js';
import type { Live } from '../../scripts/access/open.js';
import { readCluster } from '../../scripts/access/read.js';
import { openSql } from '../../scripts/access/sql.js';
import type { ClusterView } from '../../scripts/access/view.js';
import { planRecovery, type RecoverPlan } from '../../scripts/operations/recovery/recover-plan.js';
import { recover } from '../../scripts/operations/recovery/recover.js';
import { survey } from '../../scripts/operations/recovery/survey.js';
import { secrets } from '../support/node-container.js';
import { run, runScript, type Ended } from '../support/shell.js';
import type { FaultCluster, FaultServer } from './fault-cluster.js';

export interface Scripts {
  readonly live: Live;
  view(): Promise<ClusterView>;
  /** What npm run recover would do for this server, or why it refuses. */
  plan(server?: FaultServer): Promise<RecoverPlan>;
  /** npm run recover. */
  recover(server: FaultServer): Promise<ClusterView>;
  /** `npm run <script> -- <args>`, as users type it. Of a cluster on test hosts, nothing else here works. */
  npm(script: string, ...args: string[]): Promise<Ended>;
  close(): void;
}

export function openScripts(cluster: FaultCluster): Scripts {
  const topology = topologyOf(cluster);
  const live: Live = {
    prefix: topology.prefix,
    provider: 'embedded',
    docker: openDocker(),
    sql: openSql(secrets.superuser_password),
    secrets: { ...generateSecrets(), ...secrets, formed: true, members: cluster.servers.map(({ id }) => id) },
    clock: systemClock,
    close: () => live.sql?.close(),
  };
  const view = async () => {
    const seen = await readCluster(live);
    if (seen === undefined) throw new Error(`no container of ${topology.prefix} is left`);
    return seen;
  };
  const plan = async (server?: FaultServer) => {
    const seen = await survey(live, await view());
    return planRecovery(
      seen,
      seen.servers.find(({ id }) => id === server?.id),
    );
  };
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('PGRAFT_'));
  const environment = { ...Object.fromEntries(inherited), NO_COLOR: '1', PGRAFT_PREFIX: topology.prefix };
  return {
    live,
    view,
    plan,
    npm: async (script, ...args) => {
      const options = { cwd: projectDirectory, env: environment };
      if (cluster.rig === undefined) return runScript(script, args, options);
      const hosts = `PGRAFT_HOSTS=${cluster.servers.map(({ host }) => host?.ssh).join(' ')}`;
      const [program, ...rest] = cluster.rig.asOperator(['env', hosts, 'node', 'pgraft_cluster.mjs', script, ...args]);
      return run(program, rest, options);
    },
    recover: async (server) => {
      const decided = await plan(server);
      if (decided.kind === 'stop') throw new Error(decided.reason);
      const report = lineReport((line) => {
        console.info(line);
      });
      return recover(decided, topology, live, report);
    },
    close: () => {
      live.close();
      rmSync(clusterDirectory(topology.prefix), { recursive: true, force: true });
    },
  };
}

function topologyOf({ network, servers }: FaultCluster): ClusterTopology {
  const prefix = network.replace(/-network$/, '');
  const postgresPort = servers[0]?.port ?? 0;
  return clusterTopology({ nodes: servers.length, prefix, postgresPort, raftPort: 7001, bindAddress: '127.0.0.1' });
}
