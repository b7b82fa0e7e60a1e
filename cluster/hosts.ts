/** The machines of a cluster with `hosts`: one server on each, reached by SSH. Pure. */

/** `leaving`: its server is removed by the next deploy. `lost`: the same, without asking the machine. */
export type HostState = 'active' | 'leaving' | 'lost';

/** The setting `hosts` once it is checked, by the servers' ids. */
export type Hosts = Readonly<
  Record<
    string,
    Pick<Machine, 'ssh' | 'address' | 'name' | 'zone'> & { readonly state?: 'leaving' | 'lost' | undefined }
  >
>;

export interface Machine {
  /** The id of its server. */
  readonly id: number;
  /** `[user@]host[:port]` */
  readonly ssh: string;
  /** IPv4: where the other machines and clients reach its server. */
  readonly address: string;
  /** The DNS name by which clients reach it. @default - they use the address */
  readonly name?: string | undefined;
  /** What may fail together with it. @default - no machine has a zone */
  readonly zone?: string | undefined;
  readonly state: HostState;
}

/** The value of `bindAddress` with which each machine publishes its companions on its own `address`. */
export const eachMachine = 'machine';

/** The address on which `machine` publishes its companions. */
export function boundAddress(bindAddress: string, machine: Pick<Machine, 'address'> | undefined): string {
  return bindAddress === eachMachine && machine !== undefined ? machine.address : bindAddress;
}

/** Docker label of a server's container with `hosts`; its value is PostgreSQL's `address:port`. */
export const endpointLabel = 'pgraft.endpoint';

/** Docker label of a server's container with `hosts`; its value is the port of the health checks. */
export const healthLabel = 'pgraft.health';

/** The machines in all states, by rising id; undefined for a cluster on the local engine. */
export function machinesOf({ hosts }: { readonly hosts?: Hosts | undefined }): readonly Machine[] | undefined {
  if (hosts === undefined) return undefined;
  // integer keys are enumerated in rising order
  return Object.entries(hosts).map(([id, { state, ...host }]) => {
    return { id: Number(id), ...host, state: state ?? 'active' };
  });
}

/** The reverse of machinesOf(). */
export function hostsOf(machines: readonly Machine[]): Hosts {
  return Object.fromEntries(
    machines.map(({ id, ssh, address, ...rest }) => [id, { ssh, address, ...optionalFields(rest) }]),
  );
}

/** What `hosts` says about a machine besides `ssh` and `address`. A field that has its default is left out. */
export function optionalFields({
  name,
  zone,
  state,
}: Pick<Machine, 'name' | 'zone'> & { readonly state?: HostState | undefined }): Omit<
  Hosts[string],
  'ssh' | 'address'
> {
  return {
    ...(name !== undefined && { name }),
    ...(zone !== undefined && { zone }),
    ...(state !== undefined && state !== 'active' && { state }),
  };
}

export function isActive({ state }: Machine): boolean {
  return state === 'active';
}

export function isLost({ state }: Pick<Machine, 'state'>): boolean {
  return state === 'lost';
}

/** The machines that are expected to answer. */
export function withoutLost<T extends Pick<Machine, 'state'>>(machines: readonly T[] = []): T[] {
  return machines.filter((machine) => !isLost(machine));
}

/** The name of what each machine has one of. Without a machine it is `name` itself. */
export function onMachine(name: string, id: number | undefined): string {
  return id === undefined ? name : `${name}-${id}`;
}

/** Whether the machine of server `id` must not be asked: it is lost, or no longer declared. False without `hosts`. */
export function isGivenUp(machines: readonly Machine[] | undefined, id: number): boolean {
  return machines !== undefined && !machines.some((machine) => machine.id === id && machine.state !== 'lost');
}

/** A machine in messages. */
export function machineName({ id, ssh }: Pick<Machine, 'id' | 'ssh'>): string {
  return `machine ${id} (${ssh})`;
}

/** The parts of `[user@]host[:port]`; undefined for other text. None begins with "-", which ssh would take for an option. */
export function sshTarget(ssh: string): { user?: string; host: string; port?: number } | undefined {
  const [, user, host, port] = /^(?:(\w[\w.-]*)@)?(\w[\w.-]*)(?::([1-9]\d{0,4}))?$/.exec(ssh) ?? [];
  if (host === undefined || Number(port ?? 22) > 65_535) return undefined;
  return { host, ...(user !== undefined && { user }), ...(port !== undefined && { port: Number(port) }) };
}

/** The last arguments of ssh before the remote command. */
export function destinationOf({ ssh }: Pick<Machine, 'ssh'>): string[] {
  const { user, host = ssh, port } = sshTarget(ssh) ?? {};
  return [...(port === undefined ? [] : ['-p', String(port)]), '--', user === undefined ? host : `${user}@${host}`];
}

/** The machine of a server, of its volume or that volume's holder, or of a companion; undefined for names that every machine has. */
export function machineIdOf(prefix: string, name: string): number | undefined {
  if (!name.startsWith(`${prefix}-`)) return undefined;
  const rest = name.slice(prefix.length + 1);
  const [, companion] = /^(?:rw|ro|exporter)-([1-9])$/.exec(rest) ?? [];
  if (companion !== undefined) return Number(companion);
  const [server, replica = '0'] = /^(?:primary|replica([1-8]))(?=$|-)/.exec(rest) ?? [];
  return server === undefined ? undefined : Number(replica) + 1;
}
