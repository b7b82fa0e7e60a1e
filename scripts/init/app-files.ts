/** The texts of the app. Tests hold them equal to the blocks of the guide. Pure. */
import { registryVersion } from '../../base/docker-provider.mjs';
import { sshTarget, type Machine } from '../../cluster/hosts.js';
import type { Project } from './values.js';

const lineWidth = 120;

export const appCommand = 'node --import tsx main.ts';

export const cdktfJson = `{
  "language": "typescript",
  "app": "${appCommand}",
  "sendCrashReports": "false"
}
`;

/** For editors and tsc. The app runs without it. */
export const tsconfigJson = `{
  "compilerOptions": {
    "target": "ES2022",
    "module": "NodeNext",
    "strict": true,
    "skipLibCheck": true,
    "noEmit": true
  }
}
`;

/** The names that the guide's commands and the workflows use. */
export function stackOf({ hosts }: Project): string {
  return hosts === undefined ? 'platform' : 'production';
}

export function mainTs(project: Project): string {
  const isLocal = project.hosts === undefined;
  const isIdTaken = takenIds.includes(project.name);
  return [
    `import { App, ${project.backend === undefined ? '' : 'HttpBackend, '}TerraformStack } from 'cdktf';`,
    ...(isLocal ? ["import { DockerProvider } from '@cdktf/provider-docker/lib/provider/index.js';"] : []),
    "import { PgraftCluster } from 'pgraft-cluster';",
    '',
    'const app = new App();',
    `const stack = new TerraformStack(app, '${stackOf(project)}');`,
    ...backendLines(project),
    ...(isLocal ? providerLines : []),
    `new PgraftCluster(stack, ${literal(isIdTaken ? `${project.name}-cluster` : project.name)}, {`,
    ...(isIdTaken ? [`  prefix: ${literal(project.name)},`] : []),
    ...indented(propLines(project)),
    '});',
    'app.synth();',
    '',
  ].join('\n');
}

/** The ids of the provider, and of the backend that CDKTF gives to every stack. */
const takenIds = ['docker', 'backend'];

const providerLines = [
  "new DockerProvider(stack, 'docker');",
  `// the bindings ask for 3.6.2; the construct is tested with ${registryVersion}`,
  `stack.addOverride('terraform.required_providers.docker.version', '${registryVersion}');`,
];

function backendLines({ backend, name }: Project): string[] {
  if (backend === undefined) return [];
  return [
    '// Terraform takes the login of this backend from TF_HTTP_USERNAME and TF_HTTP_PASSWORD.',
    `const address = ${literal(`${backend}/${name}`)};`,
    'new HttpBackend(stack, {',
    '  address,',
    '  lockAddress: `${address}/lock`,',
    "  lockMethod: 'POST',",
    '  unlockAddress: `${address}/lock`,',
    "  unlockMethod: 'DELETE',",
    '});',
  ];
}

function propLines(project: Project): string[] {
  if (project.hosts === undefined) return ['nodes: 3,', ...backupLines(project)];
  return [
    ...hostsLines(project.hosts),
    ...(project.bucket === undefined ? ['backup: false,'] : backupLines(project)),
    'protectData: true,',
    'pooler: true,',
    'exporter: true,',
    "bindAddress: 'machine', // publishes the poolers and the exporter",
  ];
}

function hostsLines(machines: readonly Machine[]): string[] {
  const entries = machines.map(({ id, ssh, address }) =>
    sshTarget(ssh)?.host === address ? `${id}: ${literal(ssh)}` : `${id}: ${objectOf({ ssh, address })}`,
  );
  const line = `hosts: { ${entries.join(', ')} },`;
  return `  ${line}`.length <= lineWidth ? [line] : ['hosts: {', ...indented(entries.map((one) => `${one},`)), '},'];
}

function backupLines({ bucket, endpoint, region, recipients = [] }: Project): string[] {
  if (bucket === undefined) return [];
  const props = [
    `s3: ${objectOf({ bucket, endpoint, region })},`,
    `recipients: [${recipients.map(literal).join(', ')}],`,
  ];
  return ['backup: {', ...indented(props), '},'];
}

function objectOf(fields: Readonly<Record<string, string | undefined>>): string {
  const given = Object.entries(fields).flatMap(([key, text]) => (text === undefined ? [] : `${key}: ${literal(text)}`));
  return `{ ${given.join(', ')} }`;
}

function literal(text: string): string {
  return `'${text.replaceAll(/['\\]/g, '\\$&')}'`;
}

function indented(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}
