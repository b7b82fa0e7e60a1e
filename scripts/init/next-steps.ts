/** What the user has to do after `init`. Pure. */
import { installedProgram } from '../../base/commands.mjs';
import { variableFor } from '../../cluster/settings/heartbeat.js';
import { keyFile } from './age-key.js';
import { noNetwork, type Project } from './values.js';
import { workflowPaths } from './workflow.js';

export interface Circumstances {
  /** The project's package manager. */
  readonly manager: string;
  /** `init` has added packages to package.json. */
  readonly hasNewPackages: boolean;
  /** The directory has the private key of the backups. */
  readonly hasKey: boolean;
  /** package.json names the package's tarball outside the directory, where a CI runner does not find it. */
  readonly isPackageOutside: boolean;
}

const manual = 'node_modules/pgraft-cluster/';

export function nextSteps(project: Project, circumstances: Circumstances): string[] {
  const steps = stepsOf(project, circumstances).flatMap(([text = '', ...commands], index) => [
    `${index + 1}. ${text}`,
    ...commands.map((command) => `     ${command}`),
  ]);
  return [...warningsOf(project, circumstances), 'Next steps:', ...steps, '', `The manual is in ${manual}docs/.`];
}

function warningsOf(
  { hosts, firewall, bucket, backend, heartbeat, ci }: Project,
  { manager }: Circumstances,
): string[] {
  if (hosts === undefined) return [];
  return [
    ...(hosts.length < 3 ? ['Warning: with fewer than three machines, the loss of one stops all writes.', ''] : []),
    ...(String(firewall) === noNetwork
      ? [
          'Warning: only clients on the machines can connect. To admit others, add their networks to firewall in main.ts.',
          '',
        ]
      : []),
    ...(bucket === undefined
      ? ['Warning: this cluster has no backups. To add them, see docs/guide/backups.md.', '']
      : []),
    ...(heartbeat === true
      ? []
      : [
          'Warning: without a heartbeat, nothing tells you of a dead server. See docs/guide/monitoring.md#a-heartbeat.',
          '',
        ]),
    ...(backend === undefined
      ? [
          "Warning: Terraform's state will be a file on this computer, so only this computer can deploy. See docs/guide/team.md.",
          '',
        ]
      : []),
    ...(ci !== undefined && manager !== 'npm'
      ? [
          `Warning: ${workflowPaths[ci]} runs "npm ci", which needs npm's lock file, but this project uses ${manager}. ` +
            `Edit the workflow so that it sets up ${manager} and installs with it.`,
          '',
        ]
      : []),
  ];
}

/** Each is a sentence, followed by its commands. */
function stepsOf(project: Project, { manager, hasNewPackages, hasKey, isPackageOutside }: Circumstances): string[][] {
  const { name, hosts, bucket, firewall, backend, heartbeat = false, ci } = project;
  const variables = [
    ...(bucket === undefined ? [] : ['PGRAFT_S3_KEY', 'PGRAFT_S3_SECRET']),
    ...(backend?.kind === 'http' ? ['TF_HTTP_USERNAME', 'TF_HTTP_PASSWORD'] : []),
    ...(backend?.kind === 's3' ? ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'] : []),
    ...(heartbeat ? [variableFor(name)] : []),
  ];
  // every later deploy needs the backend's variables too
  const exported = variables.length === 0 ? [] : [`export ${variables.map((variable) => `${variable}=…`).join(' ')}`];
  // a drill needs a standby to take over, and a majority while it takes one server away
  const hasDrill = hosts === undefined || hosts.length >= 3;
  return [
    hasNewPackages && ['Install the packages that were added to package.json:', `${manager} install`],
    hosts !== undefined && [
      'Prepare the machines. To give the data an empty disk of its own, add a flag such as --disk /dev/sdb:',
      `${installedProgram} provision`,
    ],
    firewall === 'own' && [
      "Close the cluster's ports to all but its machines and your clients. See docs/reference/machines.md#other-firewalls.",
    ],
    bucket !== undefined && [`Create the bucket ${bucket} and its S3 keys. See docs/guide/bucket.md.`],
    backend?.kind === 's3' && [
      `Create the bucket ${backend.bucket} for Terraform's state, with S3 keys of its own. See docs/guide/team.md#the-state-in-a-bucket.`,
    ],
    heartbeat && [
      `Create a check that expects a call every minute. Its URL is the value of ${variableFor(name)}. See docs/guide/monitoring.md#a-heartbeat.`,
    ],
    hasKey && [
      `Copy ${keyFile} to a safe place, and overwrite no older key there. Git ignores it, and you need it to recover from the loss of all servers.`,
    ],
    ci === undefined && ['Create the cluster:', ...exported, `${installedProgram} deploy`],
    ci !== undefined &&
      isPackageOutside && [
        "Copy the package's .tgz file into this directory and install it from there, so that CI has it.",
      ],
    ci !== undefined && ['Make sure that the CI runners can reach the machines by SSH.'],
    ci !== undefined && [
      backend?.kind === 's3'
        ? `Create a second pair of keys for ${backend.bucket}, which can only read it. Pull requests get that pair.`
        : 'Create two logins in the backend: "review", which can only read the state, and "deploy", which can write and lock it.',
    ],
    ci !== undefined && ['Give the workflow its secrets. See docs/guide/team.md#2-give-the-secrets-to-main-alone.'],
    ci !== undefined && ['Commit the files, and push them to the branch main. The workflow then creates the cluster.'],
    (ci !== undefined || !hasDrill) && ['Look at its status:', `${installedProgram} status`],
    hasDrill && [
      'Before real data goes in, see that the cluster survives faults:',
      `${installedProgram} drill --faults${hosts === undefined ? '' : ' --reboot'}`,
    ],
  ].filter((step) => step !== false);
}
