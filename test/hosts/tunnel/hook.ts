/** Stands in for Terraform and its hooks: takes the lock of the cluster in its argument twice, and ends when its input does. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { openDocker } from '../../../scripts/access/docker.js';
import { enginesFor } from '../../../scripts/access/engines.js';
import { holdMachinesForRun } from '../../../scripts/operations/machines/lock.js';

const cluster = JSON.parse(process.argv[2] ?? '') as HookCluster;
const docker = openDocker(enginesFor(cluster.prefix, cluster.machines));
await holdMachinesForRun(cluster, docker);
await holdMachinesForRun(cluster, docker);
console.log('held');
process.stdin.resume();
