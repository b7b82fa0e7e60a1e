/** Looks at a machine with one script that changes nothing. */
import { readFileSync } from 'node:fs';
import type { Machine } from '../../../cluster/hosts.js';
import { clusterLabel, nodeLabel } from '../../../cluster/topology.js';
import { firewallFiles, firewallUnits, shownState } from '../../access/firewall.js';
import { pendingDirectory, readAsRoot } from '../../access/root-shell.js';
import { tunnelTo } from '../../access/ssh-tunnel.js';
import { singleQuoted } from '../../lib/single-quoted.js';
import { formerFirewallIn, formerFirewallProbe, type FormerFirewall } from '../../migrations/former-firewall.js';
import { diskProbe } from './disk.js';

export interface Unit {
  /** What `systemctl is-enabled` prints. */
  readonly enabled: string;
  /** What `systemctl is-active` prints. */
  readonly active: string;
}

interface ClusterContainer {
  readonly name: string;
  readonly cluster: string;
  readonly isServer: boolean;
  readonly isRunning: boolean;
  readonly isHealthy: boolean;
}

export interface Facts {
  /** `ID` and `PRETTY_NAME` of /etc/os-release. */
  readonly system: { readonly id: string; readonly name: string };
  readonly hasSystemd: boolean;
  readonly user: string;
  /** Without that, nothing below is known. */
  readonly mayBeRoot: boolean;
  /** The user is root, or in the group docker. */
  readonly isInGroup: boolean;
  /** The docker command of this login reaches the engine. */
  readonly reachesDocker: boolean;
  /** dpkg's status of each package that it knows, such as `installed`. */
  readonly packages: ReadonlyMap<string, string>;
  /** Those of docker, dockerd, the snap, nft and AppArmor that the machine has. */
  readonly has: ReadonlySet<string>;
  readonly units: ReadonlyMap<string, Unit>;
  /** The SHA-256, mode and owner of the firewall's files, by path. */
  readonly files: ReadonlyMap<string, string>;
  /** See beginWork(). */
  readonly pending: ReadonlyMap<string, string>;
  /** Of all clusters; undefined if Docker is installed and does not tell. */
  readonly containers: readonly ClusterContainer[] | undefined;
  /** By prefix, of this cluster and those with containers. Empty without nft. */
  readonly rules: ReadonlyMap<string, ReturnType<typeof shownState>>;
  readonly former: FormerFirewall;
  readonly hasUfw: boolean;
  readonly isClockSynchronized: boolean;
  /** The output of diskProbe(). */
  readonly disk: string;
}

/** A question to a stopped Docker would start it through its socket. */
const asUser = `(. /etc/os-release; echo "system $ID $PRETTY_NAME") 2>/dev/null
  echo "user $(id -un)"
  [ -d /run/systemd/system ] && echo 'has systemd' || exit 0
  [ "$(id -u)" = 0 ] || sudo -n bash -c true 2>/dev/null || exit 0
  { [ "$(id -u)" = 0 ] || id -nG "$(id -un)" | grep -qE '(^| )docker( |$)'; } && echo 'has group'
  systemctl --quiet is-active docker.service && timeout 30 docker version >/dev/null 2>&1 && echo 'has access'`;

/** Each line of its output begins with the name of its section. */
function probe(prefix: string, device: string | undefined): string {
  // the package's own program, because the machine may have none, or an older one
  const program = readFileSync(firewallFiles[0]?.source ?? '', 'utf8');
  const format = `{{.Names}} {{.Label "${clusterLabel}"}} {{.State}} node={{.Label "${nodeLabel}"}} {{.Status}}`;
  return `section() { sed "s/^/$1 /"; }
    echo 'has root'
    dpkg-query --show --showformat 'package \${Package} \${db:Status-Status}\\n' 2>/dev/null
    for name in docker dockerd nft; do command -v $name >/dev/null && echo "has $name"; done
    [ -e /snap/bin/docker ] && echo 'has snap'
    grep -qs Y /sys/module/apparmor/parameters/enabled && echo 'has apparmor'
    ufw status 2>/dev/null | grep -qx 'Status: active' && echo 'has ufw'
    [ "$(timedatectl show --value --property NTPSynchronized 2>/dev/null)" = yes ] && echo 'has clock'
    for name in docker.service nftables.service ${firewallUnits.join(' ')}; do
      echo "unit $name $(systemctl is-active $name) $(systemctl is-enabled $name 2>/dev/null)"
    done
    for name in ${firewallFiles.map(({ target }) => target).join(' ')}; do
      [ -f $name ] && echo "file $name $(sha256sum <$name | cut -c 1-64) $(stat --format '%a %u' $name)"
    done
    for name in ${pendingDirectory}/*; do [ -f "$name" ] && echo "pending \${name##*/} $(cat "$name")"; done
    containers=
    if systemctl --quiet is-active docker.service && containers=$(timeout 30 docker --host unix:///run/docker.sock \\
      ps --all --filter label=${clusterLabel} --format '${format}' 2>/dev/null); then
      echo 'has containers'
      grep . <<<"$containers" | section container
    fi
    for name in $({ echo ${singleQuoted(prefix)}; cut -d ' ' -f 2 <<<"$containers"; } | grep -xE '[[:alnum:]_.-]+' | sort -u); do
      shown=$(bash -c ${singleQuoted(program)} pgraft-ports show "$name" 2>/dev/null) && section "rules $name" <<<"$shown"
    done
    (${formerFirewallProbe}) 2>/dev/null | section former
    (${diskProbe(device)}) | section disk`;
}

/** @throws UnreachableError */
export async function readFacts(
  machine: Machine,
  prefix: string,
  device: string | undefined,
  progress: (line: string) => void,
): Promise<Facts> {
  const read = async () => factsIn(await readAsRoot(machine, asUser, probe(prefix, device), progress));
  const facts = await read();
  if (!facts.isInGroup || facts.reachesDocker || facts.containers === undefined) return facts;
  // the shared connection may be older than the user's membership
  tunnelTo(machine).logOut();
  return read();
}

export function factsIn(output: string): Facts {
  const lines = output.split('\n');
  const section = (name: string) =>
    lines.filter((line) => line.startsWith(`${name} `)).map((line) => line.slice(name.length + 1));
  const pairs = (name: string) =>
    section(name).map((line) => [line.split(' ')[0] ?? '', line.split(' ').slice(1).join(' ')] as const);
  const has = new Set(section('has'));
  const [[id, name] = ['', '']] = pairs('system');
  const containers = section('container').map((line) => {
    const [container = '', cluster = '', state = '', node] = line.split(' ');
    const isRunning = ['running', 'paused', 'restarting'].includes(state);
    return { name: container, cluster, isServer: node !== 'node=', isRunning, isHealthy: line.endsWith('(healthy)') };
  });
  const units = pairs('unit').map(([unit, states]) => {
    const [active = '', enabled = ''] = states.split(' ');
    return [unit, { active, enabled: enabled || 'not-found' }] as const;
  });
  const prefixes = new Set(pairs('rules').map(([prefix]) => prefix));
  return {
    system: { id, name: name || 'an unknown system' },
    hasSystemd: has.has('systemd'),
    user: section('user')[0] ?? '',
    mayBeRoot: has.has('root'),
    isInGroup: has.has('group'),
    reachesDocker: has.has('access'),
    packages: new Map(pairs('package')),
    has,
    units: new Map(units),
    files: new Map(pairs('file')),
    pending: new Map(pairs('pending')),
    containers: has.has('containers') || !has.has('dockerd') ? containers : undefined,
    rules: new Map([...prefixes].map((prefix) => [prefix, shownState(section(`rules ${prefix}`).join('\n'))])),
    former: formerFirewallIn(section('former')),
    hasUfw: has.has('ufw'),
    isClockSynchronized: has.has('clock'),
    disk: section('disk').join('\n'),
  };
}

export function unitOf({ units }: Facts, name: string): Unit {
  return units.get(name) ?? { enabled: 'not-found', active: 'inactive' };
}

export function hasCluster({ containers = [] }: Facts, prefix: string): boolean {
  return containers.some(({ cluster }) => cluster === prefix);
}

/** Of all clusters. */
export function runningServers({ containers = [] }: Facts): ClusterContainer[] {
  return containers.filter(({ isServer, isRunning }) => isServer && isRunning);
}
