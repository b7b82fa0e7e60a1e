/** The texts of the app. Tests hold them equal to the blocks of the guide. Pure. */
import { registryVersion } from '../../base/docker-provider.mjs';
import { sshTarget, type Machine } from '../../cluster/hosts.js';
import { s3Store, uriStyleOf } from '../../cluster/settings/backup.js';
import { variableFor } from '../../cluster/settings/heartbeat.js';
import { storeCaFile } from './store-ca.js';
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
  const { backend, heartbeat = false } = project;
  const backends = backend === undefined ? [] : [backend.kind === 's3' ? 'S3Backend' : 'HttpBackend'];
  return [
    `import { ${['App', ...backends, 'TerraformStack'].join(', ')} } from 'cdktf';`,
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
    ...(heartbeat ? [`  heartbeat: '${variableFor(project.name)}', // the variable that has the URL`] : []),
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

function backendLines(project: Project): string[] {
  const { backend, name } = project;
  if (backend === undefined) return [];
  if (backend.kind === 's3') return bucketBackendLines(backend.bucket, project);
  return [
    '// Terraform takes the login of this backend from TF_HTTP_USERNAME and TF_HTTP_PASSWORD.',
    `const address = ${literal(`${backend.url}/${name}`)};`,
    'new HttpBackend(stack, {',
    '  address,',
    '  lockAddress: `${address}/lock`,',
    "  lockMethod: 'POST',",
    '  unlockAddress: `${address}/lock`,',
    "  unlockMethod: 'DELETE',",
    '});',
  ];
}

function bucketBackendLines(bucket: string, { name, endpoint, region, certificate }: Project): string[] {
  const store = s3Store.parse({ bucket, endpoint, region });
  return [
    '// Terraform takes the keys of this bucket from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.',
    'new S3Backend(stack, {',
    ...indented([
      `bucket: ${literal(bucket)},`,
      `key: ${literal(`${name}.tfstate`)},`,
      `region: ${literal(store.region)},`,
      `endpoints: ${objectOf({ s3: `https://${store.endpoint}` })},`,
      // with an absolute path, Terraform would take a moved checkout for a change of the backend
      ...(certificate === undefined
        ? []
        : [`customCaBundle: '../../../${storeCaFile}', // Terraform runs in cdktf.out/stacks/<stack>`]),
      ...(uriStyleOf(store) === 'path' ? ['usePathStyle: true,'] : []),
      "// Terraform then needs nothing but the store, which need not be Amazon's.",
      'skipCredentialsValidation: true,',
      'skipMetadataApiCheck: true,',
      'skipRegionValidation: true,',
      'skipRequestingAccountId: true,',
      'skipS3Checksum: true,',
    ]),
    '});',
    '// The lock needs Terraform 1.10 and a store with conditional writes. CDKTF has no prop for it.',
    "stack.addOverride('terraform.backend.s3.use_lockfile', true);",
    "stack.addOverride('terraform.required_version', '>= 1.10');",
  ];
}

function propLines(project: Project): string[] {
  if (project.hosts === undefined) return ['nodes: 3,', ...backupLines(project)];
  return [
    ...hostsLines(project.hosts),
    ...firewallLines(project),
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

function firewallLines({ firewall }: Project): string[] {
  if (firewall === undefined) return [];
  return [`firewall: ${firewall === 'own' ? literal(firewall) : `[${firewall.map(literal).join(', ')}]`},`];
}

function backupLines({ bucket, endpoint, region, certificate, recipients = [] }: Project): string[] {
  if (bucket === undefined) return [];
  const props = [
    `s3: ${objectOf({ bucket, endpoint, region, certificate: certificate && storeCaFile })},`,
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
