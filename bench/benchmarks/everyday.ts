/** The commands that are run most, of this checkout beside those of another revision, in turns in one run. */
import { ClusterProject } from '../../test/support/cluster-project.js';
import { buildImageOf } from '../../test/support/image.js';
import { dockerLines, type Ended } from '../../test/support/shell.js';
import { inTurns, type Benchmark } from '../kit.js';
import { comparison } from '../outage/comparison.js';

const released = '1c339b6';
/** Of the first deploy, in which a released version has the provider build the image a second time. */
const deadline = 20 * 60_000;

type Commands = Readonly<Record<string, (project: ClusterProject) => Promise<Ended>>>;

export const deploys: Commands = {
  start: async (project) => project.start(),
  'cdktf-deploy': async (project) => project.cdktf('deploy', '*', '--auto-approve'),
};

const commands: Commands = { status: async (project) => project.npm('status'), ...deploys };

export const everyday: Benchmark = {
  name: 'everyday',
  about: `status, and deploys with nothing to do, beside those of another revision (--beside, by default ${released})`,
  runs: 10,
  cases: Object.keys(commands),
  heeds: ['beside'],
  async measure({ runs, only = Object.keys(commands), beside = released, signal, say }) {
    const sides: { readonly label: string; readonly project: ClusterProject }[] = [];
    try {
      sides.push({ label: 'this checkout', project: await ClusterProject.open() });
      const other = await ClusterProject.open({}, '-other');
      sides.push({ label: beside, project: other });
      await other.checkOut(beside);
      buildImageOf(other.directory);
      for (const { project } of sides) await project.mustStart({}, { deadline });
      const containers = async () => (await Promise.all(sides.map(async ({ project }) => idsOf(project)))).join();
      const before = await containers();
      const series = [];
      for (const [name, command] of Object.entries(commands).filter(([name]) => only.includes(name))) {
        const rows = sides.map(({ label, project }) => ({
          what: `${label}: ${name}`,
          project,
          values: [] as number[],
        }));
        // the first run of each may compile
        for (const { project } of rows) secondsOf(await command(project));
        for (const { side } of inTurns(rows, runs)) {
          signal.throwIfAborted();
          side.values.push(secondsOf(await command(side.project)));
        }
        series.push(...rows.map(({ what, values }) => ({ what, unit: 's' as const, values })));
      }
      if ((await containers()) !== before) throw new Error('a deploy with nothing to do made new containers');
      say(
        `${comparison(
          sides.map(({ label }) => label),
          series,
        )}\n`,
      );
      return series;
    } finally {
      for (const { project } of sides) await project.close();
    }
  },
};

/** @throws Error when the command has failed */
export function secondsOf({ status, output, milliseconds }: Ended): number {
  if (status !== 0) throw new Error(`the command ended with status ${status}:\n${output}`);
  return milliseconds / 1000;
}

export async function idsOf({ prefix }: ClusterProject): Promise<string> {
  return (await dockerLines('ps', '--all', '--quiet', '--filter', `label=pgraft.cluster=${prefix}`)).sort().join();
}
