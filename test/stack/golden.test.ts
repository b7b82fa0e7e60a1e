/**
 * Whole stacks. A difference can replace a server or rerun a hook at a user's next deploy, so it must be meant:
 * `npm run test:stack -- golden --update` accepts it.
 */
import { expect, it } from 'vitest';
import { programVersion } from '../../base/version.mjs';
import { PgraftCluster } from '../../constructs/pgraft-cluster.js';
import { example } from '../support/declared-roles.js';
import { synthesizeOwn } from './own-stack.js';
import { synthesize } from './synthesize.js';

const backup = { s3: { bucket: 'backups', endpoint: 'store.example.com' } };
const features = {
  ...{ backup, tls: true, requireTls: true, pooler: true, exporter: true, logicalReplication: true, protectData: true },
  ...{ postgresSettings: { work_mem: '9MB', max_connections: 150 }, allowFrom: ['10.0.0.0/8'], ...example },
};
const hosts = { 1: 'root@192.0.2.1', 2: 'root@192.0.2.2', 3: 'root@192.0.2.3' };

/** The standalone stacks have images of one line, so their digests stay. Those here follow every edit of images/. */
function inOwnStack(props: object): string {
  return synthesizeOwn((stack) => new PgraftCluster(stack, 'db', { home: '/srv/home', ...props }))
    .text.replaceAll(/\b[\da-f]{12}\b/g, '<digest>')
    .replaceAll(/(?<="(?:PGRAFT_HOOK_DIRECTORY|working_dir|path)": ")[./][^"]*/g, '<path>');
}

const stacks = {
  standalone: () => synthesize().text,
  // the socket's name follows this user's configuration of ssh
  'standalone-hosts': () => synthesize({ hosts, ...features }).text.replaceAll(/(?<=ControlPath=ssh-)\w+/g, '<digest>'),
  own: () => inOwnStack(features),
  'own-standby': () => inOwnStack({ nodes: 1, backup, standbyOf: { cluster: 'east' } }),
};

/** Without CDKTF's comments. Each hook has the whole declaration, which is shown once. */
function shortened(text: string): string {
  const last = new Map<string, string>();
  const shorten = (key: string, value: unknown) => {
    if (key === '//') return undefined;
    if (typeof value !== 'string' || value.length < 200) return value;
    if (last.get(key) === value) return '<as above>';
    last.set(key, value);
    return value;
  };
  return `${JSON.stringify(JSON.parse(text), shorten, 2).replaceAll(`"${programVersion()}"`, '"<version>"')}\n`;
}

it.each(Object.entries(stacks))('the stack %s is as in its golden file', async (name, stack) => {
  await expect(shortened(stack())).toMatchFileSnapshot(`golden/${name}.json`);
});
