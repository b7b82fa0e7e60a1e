/** When and how each operation is cancelled. A moment is a line of Terraform, so it is the same on a slow machine. Pure. */
import { terraformLine } from '../../../scripts/operations/deploy/deploy-lines.js';
import { picker } from '../lots.js';

export const operations = ['first deploy', 'roll', 'lowered limit', 'growth', 'shrinking', 'destroy'] as const;
export type Operation = (typeof operations)[number];

/** Their names begin with the cluster's prefix. */
const resources = {
  network: /docker_network\.[\w-]+/,
  volume: /docker_volume\.[\w-]+-\w+_data/,
  server: /docker_container\.[\w-]+-(primary|replica\d)/,
  pooler: /docker_container\.[\w-]+-r[wo](-\d)?/,
  Roll: /terraform_data\.[\w-]+-roll[1-3]/,
  Check: /terraform_data\.[\w-]+-check\d/,
  Leave: /terraform_data\.[\w-]+-leave[1-5]/,
  Join: /terraform_data\.[\w-]+-join/,
  Identity: /terraform_data\.[\w-]+-identity/,
  Catalog: /terraform_data\.[\w-]+-catalog/,
  Version: /terraform_data\.[\w-]+-version/,
  anything: /\w+\.[\w-]+/,
};

type Event = 'Creating' | 'Creation complete' | 'Destroying' | 'Destruction complete';

/** Terraform says this of such a resource for the `nth` time. */
export type Moment = readonly [resource: keyof typeof resources, event: Event, nth?: number];

export interface Cancel {
  readonly moment: Moment;
  /** SIGTERM goes to the command alone, and SIGKILL to every process of the job. */
  readonly signal: 'SIGTERM' | 'SIGKILL';
}

type Thirds = readonly [early: readonly Moment[], middle: readonly Moment[], late: readonly Moment[]];

const replacing = (nth: number): Moment[] => [
  ['Roll', 'Destruction complete', nth],
  ['server', 'Destroying', nth],
  ['server', 'Destruction complete', nth],
  ['server', 'Creation complete', nth],
  ['Check', 'Creation complete', nth],
];

const rolling: Thirds = [replacing(1), replacing(2), [...replacing(3), ['Version', 'Creating']]];

/** Work remains after each. @param added the servers that growth adds and shrinking removes */
function momentsOf(operation: Operation, added: number): Thirds {
  const all: Record<Operation, Thirds> = {
    'first deploy': [
      [
        ['network', 'Creating'],
        ['network', 'Creation complete'],
        ['volume', 'Creation complete'],
        ['volume', 'Creation complete', 3],
      ],
      [
        ['server', 'Creating', 3],
        ['server', 'Creation complete'],
        ['server', 'Creation complete', 3],
        ['pooler', 'Creation complete'],
        ['Check', 'Creation complete'],
      ],
      [
        ['Join', 'Creating'],
        ['Join', 'Creation complete'],
        ['Identity', 'Creating'],
        ['Identity', 'Creation complete'],
        ['Catalog', 'Creating'],
      ],
    ],
    roll: rolling,
    'lowered limit': rolling,
    growth: [
      [
        ['volume', 'Creating'],
        ['volume', 'Creation complete'],
        ['server', 'Creating'],
      ],
      [
        ['server', 'Creation complete'],
        ['server', 'Creation complete', added],
        ['Check', 'Creation complete'],
      ],
      [
        ['Join', 'Creating'],
        ['Join', 'Creation complete'],
        ['Identity', 'Creating'],
      ],
    ],
    shrinking: [
      [
        ['Leave', 'Destroying'],
        ['Leave', 'Destruction complete'],
      ],
      [
        ['server', 'Destroying'],
        ['server', 'Destruction complete'],
        ['server', 'Destroying', added],
      ],
      [
        ['volume', 'Destroying', added],
        ['volume', 'Destruction complete', added],
        ['Join', 'Creating'],
      ],
    ],
    destroy: [
      [
        ['Identity', 'Destruction complete'],
        ['pooler', 'Destroying'],
        ['Join', 'Destroying'],
      ],
      [
        ['server', 'Destroying'],
        ['server', 'Destruction complete'],
        ['server', 'Destruction complete', 2],
      ],
      [
        ['volume', 'Destruction complete'],
        ['volume', 'Destruction complete', 3],
        ['network', 'Destroying'],
      ],
    ],
  };
  return all[operation];
}

/** Over the three lives, an operation is cancelled early, in the middle and late: once by SIGTERM, and twice by a kill. */
export function drawCancel(seed: number, life: 1 | 2 | 3, operation: Operation, added: number): Cancel {
  const pick = picker(`${seed} ${operation}`);
  const [shift, gentle] = [pick([0, 1, 2]), pick([1, 2, 3])];
  const third = momentsOf(operation, added)[((life + shift) % 3) as 0 | 1 | 2];
  return { moment: picker(`${seed} ${operation} ${life}`)(third), signal: life === gentle ? 'SIGTERM' : 'SIGKILL' };
}

export function hasCome([resource, event, nth = 1]: Moment, output: string): boolean {
  const pattern = new RegExp(`${resources[resource].source}: ${event}`);
  return output.split('\n').filter((line) => pattern.test(terraformLine(line))).length >= nth;
}

export function cancelText({ moment: [resource, event, nth = 1], signal }: Cancel): string {
  return `${signal} at "${event}" ${nth} of ${resource}`;
}
