/** Roll runs before a container of a running cluster is replaced. It lets only one server stop at a time. */
import { readHookCall } from '../../cluster/hook-input.js';
import { answeringObjects, openDocker } from '../access/docker.js';
import { main } from '../lib/command.js';
import { checkAndPrepareDeploy } from '../operations/checks/prepare-deploy.js';
import { awaitReplacement } from '../operations/deploy/await-replacement.js';
import { removeUnmanagedServer } from '../operations/deploy/sweep-unmanaged.js';

await main(async () => {
  const { input, cluster } = readHookCall('roll', process.env);
  if (input.containerId === '') {
    console.log(`nothing to do: no server had the id ${input.node}`);
    return 0;
  }
  await checkAndPrepareDeploy(cluster);
  const { containers } = await answeringObjects(cluster.prefix, openDocker());
  const isReplaced = containers.some(({ node, id }) => node === input.node && id !== input.containerId);
  if (!isReplaced || !(await removeUnmanagedServer(cluster, input.node))) await awaitReplacement(input, cluster);
  return 0;
});
