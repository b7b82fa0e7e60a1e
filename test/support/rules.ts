/** The rules of a deploy as plan review applies them, and the error of a deploy that broke one. */
import { join } from 'node:path';
import { hookCluster } from '../../cluster/container-definition.js';
import { imageTag } from '../../cluster/image-tag.js';
import { checkSettings } from '../../cluster/settings/checks.js';
import { observeForRules, surveyOf } from '../../scripts/operations/checks/pending-deploy.js';
import { rules } from '../../scripts/operations/checks/rules.js';
import { walkRules, type AllFindings } from '../../scripts/operations/checks/walk-rules.js';
import { checkMachines } from '../../scripts/operations/machines/preflight.js';
import { openDocker } from '../../scripts/access/docker.js';
import type { Ended } from './shell.js';

/** @param props those of a PgraftCluster, with its prefix */
export async function rulesFor(props: object): Promise<AllFindings> {
  const settings = checkSettings({ ...props }, 'the test');
  const image = imageTag(join(import.meta.dirname, '..', '..'), settings);
  const marker = async () => Promise.resolve(undefined);
  const cluster = hookCluster(settings, image);
  const docker = openDocker();
  const [seen, ofMachines] = [
    await observeForRules(cluster.prefix, image, docker),
    await checkMachines(cluster, docker),
  ];
  return walkRules(rules, { ...(await surveyOf({ cluster, docker, seen, ofMachines })), deleted: [], marker });
}

/** The output on one line, without Terraform's border. @throws Error unless the command ended with status 1 */
export function failureOf({ status, output }: Ended): string {
  if (status !== 1) throw new Error(`the command ended with status ${status}, not 1:\n${output}`);
  return output.replaceAll('│', ' ').replaceAll(/\s+/g, ' ');
}
