import { Duplex } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { addressOf, type Endpoint } from '../../../../cluster/endpoints.js';
import { primaryOf, type ClusterView } from '../../../../scripts/access/view.js';
import { problemsOf } from '../../../../scripts/status/health.js';
import { readLostServers } from '../../../../scripts/status/lost-servers.js';
import { statusPage } from '../../../../scripts/status/status-page.js';
import { three, viewOn } from '../fake-machines.js';
import { container } from '../fakes.js';

const recovered = viewOn({ ...three, 4: 'lost' });
const { postgres } = primaryOf(recovered) ?? {};
const system = postgres?.accepting === true ? postgres.systemIdentifier : '';

const health = (writable: boolean, identifier = system) =>
  `HTTP/1.1 200 OK\r\n\r\n${JSON.stringify({ pgraft: { writable }, database_system_identifier: identifier })}\n`;

/** @param answers what each server's machine gets from the lost address: a text, an error, or silence */
async function probe(answers: readonly (string | Error | undefined)[], view: ClusterView = recovered) {
  const asked: string[] = [];
  const containers = answers.map((_, index) => ({ ...container(index + 1), healthPort: 8008 }));
  const engineOf = (name: string) => {
    const answer = answers[containers.findIndex((one) => one.container === name)];
    const connect = (endpoint: Endpoint) => {
      asked.push(addressOf(endpoint));
      const stream = new Duplex({
        read: () => undefined,
        write: () => {
          if (answer instanceof Error) stream.destroy(answer);
          else if (answer !== undefined) for (const part of [answer, null]) stream.push(part);
        },
      });
      return stream;
    };
    return { connect };
  };
  const lostServers = await readLostServers({ engineOf }, { containers }, view);
  return { asked, view: { ...view, lostServers } };
}

describe('the address of a machine that is marked lost', () => {
  it('makes the cluster unhealthy if any machine finds a server there that accepts writes', async () => {
    const { asked, view } = await probe([new Error('refused'), health(true)]);
    expect(asked).toEqual(['192.0.2.4:8008', '192.0.2.4:8008']);
    expect(problemsOf(view)).toEqual([expect.stringMatching(/^machine 4 .* at 192.0.2.4 accepts writes/)]);
  });

  it('is read as HTTP, and not beyond a limit', async () => {
    const [, body = ''] = health(true).split('\r\n\r\n');
    const chunked = `HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n${body.length.toString(16)}\r\n${body}\r\n0\r\n\r\n`;
    expect((await probe([chunked])).view.lostServers).toEqual([{ id: 4, writable: true }]);
    expect((await probe([health(true) + ' '.repeat(70_000)])).view.lostServers).toEqual([]);
  });

  it('is named, and no problem, if its server accepts none', async () => {
    const { view } = await probe([health(false)]);
    expect(problemsOf(view)).toEqual([]);
    expect(statusPage(view)).toContain('marked lost, but its server at 192.0.2.4 still answers');
  });

  it('gets no word if it is silent, or if something else answers there', async () => {
    const { view } = await probe([undefined, 'SSH-2.0\r\n', health(true, '1')]);
    expect(statusPage(view)).toBe(statusPage(recovered));
  });

  it('is not asked if its replacement has it', async () => {
    const machines = recovered.machines?.map((one) => (one.id === 4 ? { ...one, address: '192.0.2.1' } : one));
    expect((await probe([health(true)], { ...recovered, machines })).asked).toEqual([]);
  });
});
