/** The processes that a server has, read from its container, so that a test of each forgets none. */
import { eventually } from '../../support/eventually.js';
import { docker, run } from '../../support/shell.js';
import type { Fault, Victim } from '../fault.js';

interface Listed {
  readonly pid: string;
  readonly parent: string;
  /** In seconds. */
  readonly age: number;
  readonly command: string;
}

/** Younger processes may be passing ones, such as a login. */
const lasting = 2;

/** Without zombies: they have ended, and only wait for their parent. */
async function list(server: Victim): Promise<Listed[]> {
  const lines = await server.exec('ps', '-e', '--sort=pid', '-o', 'pid=,ppid=,etimes=,state=,args=');
  return [...lines.matchAll(/^ *(\d+) +(\d+) +(\d+) +[^Z ] (.*)$/gm)].map(
    ([, pid = '', parent = '', age, command = '']) => ({
      pid,
      parent,
      age: Number(age),
      command,
    }),
  );
}

/** The same on every server. Clients' sessions share one name, and so do the WAL senders. */
function nameOf(process: Listed, all: readonly Listed[]): string {
  const { command } = process;
  if (/^(\S*\/)?postgres -D /.test(command)) return 'postmaster';
  const title = /^postgres: \S+: (.*)$/.exec(command)?.[1];
  if (title !== undefined) {
    if (/(\(\d+\)|\[local\])/.test(title) && !title.startsWith('walsender')) return 'session';
    return /^(startup|archiver|walsender|walreceiver)\b/.exec(title)?.[1] ?? title.trim();
  }
  const program = (command.split(' ')[0] ?? '').replace(/.*\//, '');
  // the entry point's loops are forks of it, with its command line
  return program === 'bash' ? `bash ${all.filter((one) => one.command === command).indexOf(process) + 1}` : program;
}

/** The id of one lasting process of each name. */
export async function processesOf(server: Victim): Promise<Map<string, string>> {
  const isSettled = (all: readonly Listed[]) =>
    all.some((one) => nameOf(one, all) === 'postmaster' && one.age >= 2 * lasting);
  const all = await eventually(`the processes of ${server.name}`, async () => list(server), isSettled, 30_000);
  const own = all.filter(({ pid, parent, age }) => age >= lasting && (pid === '1' || parent !== '0'));
  return new Map(own.map((process) => [nameOf(process, own), process.pid]));
}

/** @param name one of `processesOf` */
export function stopListed(server: Victim, name: string): Fault {
  let pid: string | undefined;
  return {
    what: `SIGSTOP of ${server.name}'s ${name}`,
    inject: async () => {
      const look = async () => (await processesOf(server)).get(name);
      pid = await eventually(`the ${name} of ${server.name}`, look, Boolean, 30_000);
      // process 1 takes no such signal from inside
      if (pid === '1') await docker('kill', '--signal', 'STOP', server.container);
      else await server.exec('kill', '-STOP', pid ?? '');
    },
    heal: async () => {
      if (pid === '1') await docker('kill', '--signal', 'CONT', server.container);
      // it may be gone meanwhile
      else if (pid !== undefined) await run('docker', ['exec', server.container, 'kill', '-CONT', pid]);
    },
  };
}
