/** Faults of whole servers, as an operator or the machine makes them. */
import { pauseContainer } from '../../support/pause-container.js';
import { docker } from '../../support/shell.js';
import { engineOf, type Fault, type Victim } from '../fault.js';
import { inTurn } from '../turns.js';

export function kill(...servers: Victim[]): Fault {
  return down('kill', servers);
}

export function stop(...servers: Victim[]): Fault {
  return down('stop', servers);
}

export function restart(server: Victim): Fault {
  return {
    what: `docker restart ${server.name}`,
    inject: async () => {
      await docker(...engineOf(server), 'restart', server.container);
    },
    heal: async () => start(server),
  };
}

export function pause(...servers: Victim[]): Fault {
  return {
    what: `docker pause ${namesOf(servers)}`,
    inject: async () => {
      const containers = servers.map(({ container }) => container);
      await inTurn(containers, async () => {
        for (const server of servers) await pauseContainer(server.container, engineOf(server));
      });
    },
    heal: async () => {
      for (const server of servers) {
        if ((await server.containerState()) === 'paused')
          await docker(...engineOf(server), 'unpause', server.container);
      }
    },
  };
}

/** Start it unless it runs. */
export async function start(server: Victim): Promise<void> {
  await docker(...engineOf(server), 'start', server.container);
}

/** They are started in the order of `servers`, each as soon as the one before has been. */
function down(how: 'kill' | 'stop', servers: readonly Victim[]): Fault {
  return {
    what: `docker ${how} ${namesOf(servers)}`,
    inject: async () => {
      if (servers.every(({ host }) => host === undefined))
        await docker(how, ...servers.map(({ container }) => container));
      else await Promise.all(servers.map(async (server) => docker(...engineOf(server), how, server.container)));
    },
    heal: async () => {
      for (const server of servers) await start(server);
    },
  };
}

function namesOf(servers: readonly Victim[]): string {
  return servers.map(({ name }) => name).join(' ');
}
