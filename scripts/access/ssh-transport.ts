/** The way to the engine of a machine in `hosts`: a socket that SSH forwards. */
import { Socket } from 'node:net';
import { versionFix } from '../../base/docker.mjs';
import { addressOf } from '../../cluster/endpoints.js';
import { machineName, type Machine } from '../../cluster/hosts.js';
import { outcomeOf } from '../lib/shell.js';
import { engineProblem, UnreachableError } from './docker-errors.js';
import { loginCommand } from './ssh-command.js';
import { dockerSocket, tunnelTo, type Tunnel } from './ssh-tunnel.js';
import { directTransport, type Transport } from './transport.js';

/** These would choose another engine, or have docker speak TLS to the socket. */
const ofOtherEngines = ['DOCKER_CONTEXT', 'DOCKER_TLS', 'DOCKER_TLS_VERIFY', 'DOCKER_CERT_PATH'];
/** No socket can have this path, so docker fails as it does without an engine. */
const nowhere = '/dev/null/docker.sock';

export function sshTransport(machine: Machine, tunnel: Tunnel = tunnelTo(machine)): Transport {
  return {
    async run(args, options) {
      const ended = await transportAt(await tunnel.open()).run(args, options);
      const { ok, problem } = outcomeOf(ended, 'docker', options.deadline);
      const hasAnswered = ok || versionFix(problem) !== undefined || engineProblem('Docker', problem) === undefined;
      if (hasAnswered) return ended;
      // ssh's reason comes first, if the machine has gone
      await tunnel.open();
      throw new UnreachableError(
        `Docker on ${machineName(machine)} does not answer at ${dockerSocket}; "${loginCommand(machine)} docker info" must work, ` +
          'and sshd must forward sockets and ports (AllowStreamLocalForwarding, AllowTcpForwarding)',
      );
    },
    spawn(args, options) {
      // for the caller's next attempt
      tunnel.open().catch(() => undefined);
      return transportAt(tunnel.engineSocket ?? nowhere).spawn(args, options);
    },
    connect(endpoint) {
      const socket = new Socket();
      // callers may replace connect(), and write at once
      const connect = socket.connect.bind(socket);
      socket.cork();
      tunnel.forward(addressOf(endpoint)).then(
        (path) => {
          if (!socket.destroyed) connect(path).uncork();
        },
        (error: unknown) => socket.destroy(error as Error),
      );
      return socket;
    },
    apiSocket: async () => transportAt(await tunnel.open()).apiSocket?.(),
    async open() {
      await tunnel.open();
    },
    shell: async (script, deadline) => tunnel.shell(script, deadline),
  };
}

/** For a machine that must not be asked. Everything fails at once with `problem`. */
export function absentTransport(problem: string): Transport {
  const refuse = () => Promise.reject(new UnreachableError(problem));
  return {
    run: refuse,
    open: refuse,
    shell: refuse,
    spawn: (args, options) => transportAt(nowhere).spawn(args, options),
    connect: () => new Socket().destroy(new UnreachableError(problem)),
  };
}

function transportAt(socket: string): Transport {
  const kept = Object.entries(process.env).filter(([name]) => !ofOtherEngines.includes(name));
  return directTransport({ ...Object.fromEntries(kept), DOCKER_HOST: `unix://${socket}` });
}
