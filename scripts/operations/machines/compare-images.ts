/**
 * With `imageRepository`: compares the images that the machines have with the registry's. Neither side is ever
 * replaced, and nothing here fails a deploy or a review.
 */
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { Engine } from '../../access/engine.js';
import { activeEngines, type Engines } from '../../access/engines.js';
import { UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { withoutCredentials } from '../../plan/redact.js';
import { problemsIn } from './registry-images.js';
import { layersOf, lookAtImage, pushImage, type Answer, type Wanted } from './registry.js';
import { declaredImages } from './declared-images.js';

/** An image that is the same everywhere, or on no machine, has none. */
type Finding = { readonly image: string } & (
  | (Answer & { readonly kind: 'absent' })
  | { readonly kind: 'other'; readonly name: string; readonly engines: readonly Engine[] }
  | { readonly kind: 'unknown'; readonly problem: string }
);

/** Remarks for the review. They change no verdict, because a deploy needs no registry for an image that a machine has. */
export async function reviewImages(cluster: HookCluster, docker: Engines): Promise<string[]> {
  return (await compareAll(cluster, docker)).map((finding) => {
    const { image } = finding;
    if (finding.kind === 'other') return `Warning: ${otherBytes(finding)}.`;
    if (finding.kind === 'unknown') return `Warning: ${notCompared(finding)}.`;
    return `The registry lacks ${finding.name}. A deploy that changes the cluster, or ${commandName('start')}, pushes the machines' image ${image}.`;
  });
}

/** Pushes the images that the machines had before the setting, or that the registry has lost, and warns of the rest. */
export async function shareImages(cluster: HookCluster, docker: Engines, report: Report): Promise<void> {
  const share = async (finding: Finding) => {
    const { image } = finding;
    if (finding.kind === 'other') report.note(`warning: ${otherBytes(finding)}`);
    else if (finding.kind === 'unknown') report.note(`warning: ${notCompared(finding)}`);
    else
      try {
        await pushImage(image, finding);
        report.note(`image ${image} is pushed as ${finding.name}`);
      } catch (error) {
        if (!(error instanceof UserError)) throw error;
        report.note(
          `warning: the registry lacks ${finding.name}, and ${finding.engine.name} cannot push it: ${error.message}; ` +
            `run ${commandName('start')} with a login that may push`,
        );
      }
  };
  // at once, so that no push waits for another one while the registry's answer grows old
  await Promise.all((await compareAll(cluster, docker)).map(share));
}

function notCompared({ image, problem }: Finding & { kind: 'unknown' }): string {
  return `image ${image} was not compared with the registry's: ${withoutCredentials(problem)}`;
}

function otherBytes({ image, name, engines }: Finding & { kind: 'other' }): string {
  return (
    `image ${image} on ${engines.map((engine) => engine.name).join(', ')} has other bytes than ${name}, ` +
    'which other clusters and a recovery get. No deploy replaces either; see docs/guide/images.md#other-bytes'
  );
}

async function compareAll(cluster: HookCluster, docker: Engines): Promise<Finding[]> {
  const { repository } = cluster.server;
  if (repository === undefined) return [];
  const images = declaredImages(cluster);
  const findings = images.map(async (image) =>
    compare({ image, repository }, activeEngines(docker).engines).catch((error: unknown): Finding => {
      if (error instanceof UserError) return { image, kind: 'unknown', problem: error.message };
      throw error;
    }),
  );
  return (await Promise.all(findings)).filter((finding) => finding !== undefined);
}

async function compare(wanted: Wanted, engines: readonly Engine[]): Promise<Finding | undefined> {
  const { image } = wanted;
  const has = await Promise.all(engines.map(async (engine) => engine.hasImage(image)));
  const having = engines.filter((_, index) => has[index]);
  if (having.length === 0) return undefined;
  // all ask, because not all may reach the registry
  const answers = await Promise.all(having.map(async (engine) => lookAtImage(wanted, engine)));
  const present = answers.find((answer) => answer.kind === 'present');
  if (present === undefined) {
    const absent = answers.find((answer) => answer.kind === 'absent');
    return { image, ...(absent ?? { kind: 'unknown', problem: problemsIn(answers) }) };
  }
  const layers = await Promise.all(having.map(async (engine) => layersOf(image, engine)));
  const others = having.filter((_, index) => layers[index] !== present.layers);
  return others.length === 0 ? undefined : { image, kind: 'other', name: present.name, engines: others };
}
