import { expect, it } from 'vitest';
import { endpointLabel } from '../../../../cluster/hosts.js';
import { clusterLabel, exporterLabel, nodeLabel, poolerLabel } from '../../../../cluster/topology.js';
import { readContainers } from '../../../../scripts/access/docker.js';
import { dockerOver, prefix, threeMachines } from '../fake-machines.js';
import { dockerAnswering } from '../fakes.js';

const network = `${prefix}-network`;
const server = { [nodeLabel]: '1' };
const pooler = { [poolerLabel]: 'primary' };

function inspected(name: string, Status: string, labels: object, networks: readonly string[] = []) {
  return {
    Id: name,
    Name: `/${prefix}-${name}`,
    State: { Status, StartedAt: '', FinishedAt: '' },
    Config: { Labels: { [clusterLabel]: prefix, ...labels } },
    HostConfig: {},
    NetworkSettings: { Networks: Object.fromEntries(networks.map((one) => [one, { NetworkID: 'id' }])) },
  };
}

/** The docker commands that follow the inspection. @param refused the command that fails */
function starting(one: ReturnType<typeof inspected>, { hasHosts = false, refused = 'nothing' } = {}) {
  const changes: string[] = [];
  const answer = (command: string) => {
    if (command.startsWith('container inspect')) return JSON.stringify([one]);
    changes.push(command.replaceAll(prefix, 'db'));
    return command.startsWith(refused) ? { exitCode: 1, stderr: 'port is already allocated' } : '';
  };
  const docker = hasHosts
    ? dockerOver(threeMachines, (_, command) => answer(command))
    : dockerAnswering((args) => answer(args.join(' ')));
  return { changes, done: docker.start([one.Name.slice(1)]) };
}

it.each([
  [
    'a stopped server gets its network and the alias of all servers',
    inspected('primary', 'exited', server),
    ['network connect --alias db db-network db-primary', 'start db-primary'],
  ],
  [
    'a running server is connected without a restart',
    inspected('primary', 'running', server, ['shop']),
    ['network connect --alias db db-network db-primary', 'start db-primary'],
  ],
  [
    'a stopped pooler gets its network',
    inspected('rw', 'exited', pooler),
    ['network connect db-network db-rw', 'start db-rw'],
  ],
  [
    'a running exporter is restarted, because it has read the name servers of no network',
    inspected('exporter', 'running', { [exporterLabel]: 'prometheus' }),
    ['stop db-exporter', 'network connect db-network db-exporter', 'start db-exporter'],
  ],
  ['a pooler on its network is only started', inspected('rw', 'running', pooler, [network]), ['start db-rw']],
])('%s', async (_, one, expected) => {
  const { changes, done } = starting(one);
  await done;
  expect(changes).toEqual(expected);
});

it.each([
  [
    'a pooler gets the name that is the same on all machines',
    inspected('rw-2', 'exited', pooler),
    ['network connect --alias db-rw db-network db-rw-2', 'start db-rw-2'],
  ],
  [
    "a server stays in its machine's network",
    inspected('primary', 'exited', { ...server, [endpointLabel]: '192.0.2.1:5432' }, ['host']),
    ['start db-primary'],
  ],
])('with hosts, %s', async (_, one, expected) => {
  const { changes, done } = starting(one, { hasHosts: true });
  await done;
  expect(changes).toEqual(expected);
});

it('does not start a container that cannot be connected', async () => {
  const { changes, done } = starting(inspected('rw', 'exited', pooler), { refused: 'network' });
  await expect(done).rejects.toThrow(/docker network connect .*port is already allocated.*rm --force/);
  expect(changes).toEqual(['network connect db-network db-rw']);
});

it.each(['network connect', 'container inspect'])('starts the others if %s fails for one', async (verb) => {
  const all = [inspected('rw', 'exited', pooler), inspected('primary', 'exited', server)];
  const starts: string[] = [];
  const docker = dockerAnswering((args) => {
    if (args.join(' ').startsWith(verb) && args.includes(`${prefix}-rw`))
      return { exitCode: 1, stderr: 'it is broken' };
    if (args[0] === 'start') starts.push(...args.slice(1));
    return JSON.stringify(all.filter(({ Name }) => args.includes(Name.slice(1))));
  });
  await expect(docker.start(all.map(({ Name }) => Name.slice(1)))).rejects.toThrow('it is broken');
  expect(starts).toEqual([`${prefix}-primary`]);
});

it('tells a container that is off the network from one whose network is gone', () => {
  const read = (networks: Map<string, string>, on: readonly string[] = []) => {
    const { offNetwork, lostNetwork } =
      readContainers([inspected('rw', 'running', pooler, on)], networks).poolers[0] ?? {};
    return { offNetwork, lostNetwork };
  };
  expect(read(new Map([[network, 'id']]))).toEqual({ offNetwork: true });
  expect(read(new Map())).toEqual({ lostNetwork: true });
  expect(read(new Map([[network, 'id']]), [network])).toEqual({});
});
