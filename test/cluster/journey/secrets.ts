/** The steps that replace a secret. */
import { TLSSocket } from 'node:tls';
import pg from 'pg';
import { expect } from 'vitest';
import { outcomeOf } from '../../support/declared-roles.js';
import { docker } from '../../support/shell.js';
import type { Step } from './step.js';
import type { Team } from './team.js';

async function raftKeys(team: Team): Promise<Set<string>> {
  const keys = (await team.servers()).map(async (server) => docker('exec', server, 'pgraft-node', 'secret', 'raft'));
  return new Set(await Promise.all(keys));
}

export const rotateKey: Step = {
  title: 'rotate-key gives all servers one new key',
  commands: ['rotate-key'],
  needs: 'serving',
  async take(team) {
    const [former = ''] = await raftKeys(team);
    await team.must('rotate-key');
    expect([...(await raftKeys(team))]).toEqual([expect.not.stringContaining(former)]);
  },
};

export const rotatePassword: Step = {
  title: 'rotate-password ends the former password, at the pool too',
  commands: ['rotate-password'],
  needs: 'serving',
  async take(team) {
    const { pool, session } = team.ports.east;
    const formers = [pool, session].map((port) => team.clients.login('shop', port));
    await team.must('rotate-password', 'shop');
    for (const former of formers) expect(await outcomeOf(former, 'select 1')).toContain('authentication failed');
    team.sites.app.checkOutAgain();
    await team.clients.learnPassword('shop');
  },
};

export const rotateTls: Step = {
  title: 'rotate-tls shows a new certificate at every address, under the same CA',
  commands: ['rotate-tls'],
  needs: 'serving',
  async take(team) {
    const { postgres, pool, session } = team.ports.east;
    const ports = [postgres, postgres + 1, postgres + 2, pool, pool + 1, session];
    const shown = async () => new Set(await Promise.all(ports.map(async (port) => fingerprintAt(team, port))));
    const [[former = ''], starts] = [await shown(), await team.starts()];
    await team.must('rotate-tls');
    expect([...(await shown())]).toEqual([expect.not.stringContaining(former)]);
    expect(await team.starts()).toBe(starts);
  },
};

/** Of the certificate that a client has verified there. */
async function fingerprintAt({ clients }: Team, port: number): Promise<string> {
  const client = new pg.Client(clients.login('app', port));
  await client.connect();
  try {
    const { stream } = client.connection;
    if (!(stream instanceof TLSSocket)) throw new Error(`port ${port} does not encrypt`);
    return stream.getPeerCertificate().fingerprint256;
  } finally {
    await client.end();
  }
}
