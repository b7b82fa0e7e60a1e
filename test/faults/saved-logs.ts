import { showLogsOfFailed } from '../support/failed-logs.js';
import type { FaultCluster } from './fault-cluster.js';

/** Keep what all servers have logged behind each test that fails, of the file or the describe() in which this is called, and say where. */
export function saveLogsOfFailed(about: string, cluster: () => FaultCluster): void {
  showLogsOfFailed(() => ({ logs: async () => cluster().logs(about) }));
}
