/** What a deploy means for clients of the poolers, and for Prometheus. Pure. */
import { isLoopback, portsInside } from '../../cluster/endpoints.js';
import { hookAddress } from '../../cluster/hooks.js';
import { eachMachine, onMachine } from '../../cluster/hosts.js';
import { isInRange } from '../../cluster/settings/subnet.js';
import { variablesIn } from '../../cluster/settings/traces.js';
import { possibleIds } from '../../cluster/topology.js';
import { firewallChange, networksOf } from './firewall.js';
import type { ResourceChange, TerraformPlan } from './terraform-plan.js';
import { poolersWaitForServer } from '../migrations/pooler-order.js';

/** RFC 1918, and the shared range that VPNs use. */
const privateRanges = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10'];

/** Those that every machine has. */
const sharedAddresses = ['127.0.0.1', '0.0.0.0'];

/** The cluster's own rules take effect before Docker's. */
function bypassIn(plan: Pick<TerraformPlan, 'resources'>): string {
  return networksOf(firewallChange(plan).after) === undefined
    ? "Docker's ports bypass the input rules of a firewall."
    : "The cluster's firewall admits only its machines and the named networks there.";
}

/**
 * With `hosts`, the companions of one machine stand for all, under the addresses that they have without. A machine that
 * comes or goes beside others that stay does not count: that changes nothing for the clients of those. If no machine
 * stays, as in a disaster recovery, a companion of an old machine and one of a new machine count as one that moves.
 */
export function companionsOf({ resources }: Pick<TerraformPlan, 'resources'>): Pick<TerraformPlan, 'resources'> {
  const stays = (id: number) => {
    const network = resources.get(`docker_network.${onMachine('network', id)}`);
    return network?.before !== undefined && network.after !== undefined;
  };
  const ids = possibleIds.some(stays) ? possibleIds.filter(stays) : possibleIds;
  const standing = ['rw', 'ro', 'exporter'].flatMap((name) => {
    const changes = ids.flatMap((id) => resources.get(`docker_container.${onMachine(name, id)}`) ?? []);
    const [going, coming] = ['delete', 'create'].map((kind) => changes.find(({ action }) => action === kind));
    const change =
      going && coming && !possibleIds.some(stays)
        ? { ...coming, before: going.before }
        : (changes.find(({ action }) => action !== 'none') ?? changes[0]);
    return change === undefined ? [] : [[`docker_container.${name}`, change] as const];
  });
  return { resources: new Map([...resources, ...standing]) };
}

type Settings = Record<string, unknown>;

/** The settings that the companions show, before and after. One that is stopped or gone does not show the deployed ones. */
export function companionSettings(plan: Pick<TerraformPlan, 'resources' | 'gone'>): [Settings, Settings] {
  const { resources } = companionsOf(plan);
  const showing = Object.entries({ pooler: 'rw', exporter: 'exporter' }).flatMap(([setting, name]) => {
    const change = resources.get(`docker_container.${name}`);
    if (change === undefined || plan.gone.has(change.address)) return [];
    return change.before !== undefined && portOf(change.before) === undefined ? [] : [{ setting, ...change }];
  });
  // without hosts, the servers show it
  const bound = showing.find(({ address, before, after }) => /-\d$/.test(address) && before && after);
  const settingsOn = (side: 'before' | 'after'): Settings => {
    const [ip] = addressesIn(bound?.[side]);
    const own = showing.map(({ setting, [side]: attributes }): [string, unknown] => {
      const texts = {
        port: portOf(attributes),
        sessionPort: sessionPortOf(attributes),
        connections: variablesIn(attributes?.['env']).get('PGRAFT_POOL_SIZE'),
      };
      const numbers = Object.entries(texts).flatMap(([name, text]) => (text ? [[name, Number(text)] as const] : []));
      return [setting, attributes && Object.fromEntries(numbers)];
    });
    return { ...Object.fromEntries(own), bindAddress: ip && (sharedAddresses.includes(ip) ? ip : eachMachine) };
  };
  return [settingsOn('before'), settingsOn('after')];
}

/** Undefined if the poolers do not change. */
export function poolersSentence(plan: Pick<TerraformPlan, 'resources'>): string | undefined {
  const words = sentence(plan, ['rw', 'ro'], {
    create: (port) => `created: clients reach the cluster at port ${port}, too.`,
    delete: (port) => `removed: clients that connect to port ${port} are cut off.`,
    replace: (port) => {
      const way = replacementOf(plan);
      const how = { together: '', 'by machine': ' one machine at a time', 'with the roll': ' all at once' }[way];
      const when = way === 'with the roll' ? "once their machine's server is replaced" : 'after some seconds';
      return `replaced${how}: clients that connect through them are cut off, and can connect to port ${port} again ${when}.`;
    },
  });
  const writes = plan.resources.get('docker_container.rw');
  const session = writes?.action === 'none' ? undefined : sessionPortOf(writes?.after);
  const address = session === undefined ? '' : ` The session address is port ${session}.`;
  return words && `${words}${address}${privateRemark(plan, 'rw')}`;
}

function replacementOf({ resources }: Pick<TerraformPlan, 'resources'>): 'together' | 'by machine' | 'with the roll' {
  const had = (address: string) => resources.get(address)?.before !== undefined;
  const goes = (address: string) => resources.get(address)?.action === 'replace';
  const ids = possibleIds.filter((id) => ['rw', 'ro'].some((name) => goes(`docker_container.${onMachine(name, id)}`)));
  if (ids.length > 0 && ids.every((id) => had(hookAddress('pooler-roll', id)))) return 'by machine';
  return ids.some((id) => poolersWaitForServer(resources, id)) ? 'with the roll' : 'together';
}

/** Undefined where nothing changes for Prometheus. */
export function exporterSentence(plan: Pick<TerraformPlan, 'resources'>): string | undefined {
  const words = sentence(plan, ['exporter'], {
    create: (port) => `created: Prometheus gets PostgreSQL's metrics at port ${port}.`,
    delete: (port) => `removed: Prometheus gets no metrics at port ${port} any more.`,
    replace: (port) => `replaced: Prometheus gets no metrics for some seconds, and then at port ${port}.`,
  });
  return words && `${words}${privateRemark(plan, 'exporter')}`;
}

/** No care, since the servers listen there too. But a firewall that protects those may not protect these. */
function privateRemark({ resources }: Pick<TerraformPlan, 'resources'>, name: string): string {
  const change = resources.get(`docker_container.${name}`);
  const [from, to] = [exposedAddress(change?.before), exposedAddress(change?.after)];
  if (!/-\d$/.test(change?.address ?? '') || from !== undefined || to === undefined || isWide(to)) return '';
  return ` It is published on each machine's address. ${bypassIn({ resources })}`;
}

function isWide(ip: string): boolean {
  return !privateRanges.some((range) => isInRange(ip, range));
}

/** One sentence for each of them that its clients will no longer find where it is now. */
export function cutOffBy({ resources }: Pick<TerraformPlan, 'resources'>): string[] {
  const users = { rw: ['pooler', 'Clients'], exporter: ['exporter', 'Prometheus and its alerts'] } as const;
  const moved = Object.entries(users).flatMap(([name, [setting, who]]) => {
    const change = resources.get(`docker_container.${name}`);
    if (change?.before === undefined) return [];
    const [from, to] = [portOf(change.before), portOf(change.after)];
    // a stopped container publishes no port
    if (change.after !== undefined && (from === undefined || from === to))
      return [...movedSessionAddress(change), ...movedOnMachine(change, setting, who)];
    const values = `from ${from === undefined ? 'on' : `port ${from}`} to ${to === undefined ? 'off' : `port ${to}`}`;
    return [`${setting} goes ${values}. ${who} are cut off${to === undefined ? '' : ' until they use the new port'}.`];
  });
  const together =
    "All poolers stop at once, and those of a machine return only when its server is replaced, because an earlier version has deployed them. The servers' own URL goes on working.";
  return [...moved, ...(replacementOf({ resources }) === 'with the roll' ? [together] : [])];
}

/** On one machine the servers move too, and the review says so of all ports. 0.0.0.0 has every address. */
function movedOnMachine({ address, before, after }: ResourceChange, setting: string, who: string): string[] {
  const [[from], [to]] = [addressesIn(before), addressesIn(after)];
  if (!/-\d$/.test(address) || from === undefined || to === undefined || [from, '0.0.0.0'].includes(to)) return [];
  const words = (ip: string) => (sharedAddresses.includes(ip) ? ip : "each machine's address");
  if (words(from) === words(to)) return [];
  return [`${setting} goes from ${words(from)} to ${words(to)}. ${who} are cut off unless they use that.`];
}

/** One sentence for each of them that gets a new address beyond loopback, or with `hosts` beyond the private network. */
export function openedBy({ resources }: Pick<TerraformPlan, 'resources'>): string[] {
  const kinds = {
    rw: ['The poolers are', 'try passwords there'],
    exporter: ['The exporter is', 'read its metrics without a password'],
  } as const;
  return Object.entries(kinds).flatMap(([name, [subject, access]]) => {
    const opened = (change: ResourceChange | undefined) => {
      const address = exposedAddress(change?.after);
      return address === undefined || address === exposedAddress(change?.before) ? [] : [address];
    };
    const ofMachines = possibleIds.flatMap((id) => resources.get(`docker_container.${onMachine(name, id)}`) ?? []);
    const hadAll = ofMachines.some(({ before }) => exposedAddress(before) === '0.0.0.0');
    const addresses =
      ofMachines.length === 0
        ? opened(resources.get(`docker_container.${name}`))
        : ofMachines.flatMap(opened).filter(isWide);
    if (addresses.length === 0 || hadAll) return [];
    const address = [...new Set(addresses)].join(', ');
    return [
      `${subject} published on ${address}: any host that reaches the machine there can ${access}. ${bypassIn({ resources })}`,
    ];
  });
}

/** An address beyond loopback on which a container publishes a port. */
export function exposedAddress(attributes: ResourceChange['after']): string | undefined {
  return addressesIn(attributes).find((ip) => !isLoopback(ip));
}

function addressesIn(attributes: ResourceChange['after']): string[] {
  const ports = attributes?.['ports'];
  const addresses = (Array.isArray(ports) ? (ports as readonly { ip?: unknown }[]) : []).map(({ ip }) => ip);
  return addresses.filter((ip) => typeof ip === 'string');
}

function movedSessionAddress({ before, after }: ResourceChange): string[] {
  const [from, to] = [sessionPortOf(before), sessionPortOf(after)];
  if (from === undefined || to === undefined || from === to) return [];
  return [
    `the session address goes from port ${from} to port ${to}. Its clients are cut off until they use the new port.`,
  ];
}

/** Those whose containers are removed, for good or to be replaced. */
export function displacedBy({ resources }: Pick<TerraformPlan, 'resources'>): string[] {
  const goes = (name: string) =>
    ['delete', 'replace'].includes(resources.get(`docker_container.${name}`)?.action ?? '');
  return [...(goes('rw') || goes('ro') ? ['the poolers'] : []), ...(goes('exporter') ? ['the exporter'] : [])];
}

function sentence(
  { resources }: Pick<TerraformPlan, 'resources'>,
  names: readonly string[],
  words: Readonly<Record<'create' | 'delete' | 'replace', (port: string) => string>>,
): string | undefined {
  const changes = names.flatMap((name) => resources.get(`docker_container.${name}`) ?? []);
  const changed = changes.filter(({ action }) => action !== 'none');
  if (changed.length === 0) return undefined;
  const ports = (side: 'before' | 'after') => changed.flatMap((change) => portOf(change[side]) ?? []).join(' and ');
  if (changed.every(({ action }) => action === 'create')) return words.create(ports('after'));
  if (changed.every(({ action }) => action === 'delete')) return words.delete(ports('before'));
  return words.replace(ports('after'));
}

function portOf(attributes: ResourceChange['after']): string | undefined {
  return publishedPort(attributes, (internal) => internal !== portsInside.session);
}

function sessionPortOf(attributes: ResourceChange['after']): string | undefined {
  return publishedPort(attributes, (internal) => internal === portsInside.session);
}

function publishedPort(
  attributes: ResourceChange['after'],
  isWanted: (internal: unknown) => boolean,
): string | undefined {
  const ports = attributes?.['ports'];
  const all = Array.isArray(ports) ? (ports as readonly Readonly<Record<'internal' | 'external', unknown>>[]) : [];
  const external = all.find(({ internal }) => isWanted(internal))?.external;
  return typeof external === 'number' ? String(external) : undefined;
}
