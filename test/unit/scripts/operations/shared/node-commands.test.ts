import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { sendSecrets } from '../../../../../scripts/operations/shared/node-commands.js';
import type { Secrets } from '../../../../../scripts/state/secrets.js';
import { NodeShell, secrets as first, volume } from '../../../node/node-shell.js';
import { succeeds } from '../../../node/succeeds.js';
import { failed, fakeDocker, ok } from '../../fakes.js';

const rotated = { ...first, application_password: 'new app', superuser_password: 'new super' };
let node: NodeShell;

beforeEach(() => {
  node = new NodeShell();
  onTestFinished(() => {
    node.dispose();
  });
  succeeds(node.configure());
  node.write(`${volume}/cluster/raft.key`, 'damaged\n');
});

async function send(changes: Partial<Secrets>): Promise<void> {
  const docker = fakeDocker([], (_, [, ...command], input) => {
    const { status, stderr } = node.command(command, input);
    return status === 0 ? ok() : failed(stderr);
  });
  const secrets = { ...rotated, formation_token: 'token', formed: true, members: [1], ...changes };
  await sendSecrets('resend-primary', { docker, secrets, nodes: [{ id: 1, name: 'primary', raftAddress: 'one:1' }] });
}

it('a server that has missed rotations gets a damaged secret again', async () => {
  await send({});
  expect(node.read(`${volume}/cluster/raft.key`)).toBe(`${first.raft_key}\n`);
});

it('the volume of another cluster does not', async () => {
  await expect(send({ replication_password: 'other' })).rejects.toThrow("another 'replication_password' is in use");
  expect(node.read(`${volume}/cluster/raft.key`)).toBe('damaged\n');
});
