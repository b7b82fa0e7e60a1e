/** The mounts that hold Docker's data on a machine with systemd. Reading them needs neither root nor a running Docker. */
import { singleQuoted } from '../lib/single-quoted.js';
import type { Engine } from './engine.js';

/** Mount points on the way to Docker's volumes. */
export interface Mounts {
  /** One that is in fstab or has a mount unit, and is not mounted. */
  readonly missing: string | undefined;
  /** The one that has the volumes now, unless the machine cannot boot without it. */
  readonly own: string | undefined;
  /** Those without which systemd does not start Docker; undefined if systemd does not tell. */
  readonly required: readonly string[] | undefined;
  /** systemd knows no docker.service, so something else starts Docker. */
  readonly isUnmanaged: boolean;
}

export const defaultDirectory = '/var/lib/docker';
const ofSystem = ['/', '/var'];

/** `docker info` is slow, and hangs while Docker waits. So it runs only if some mount is missing. */
const script = String.raw`
  test -d /run/systemd/system || exit 0
  echo systemd
  systemctl show docker.service --property=LoadState,Requires,BindsTo </dev/null 2>/dev/null
  mounted=$(cat /proc/self/mounts | grep -vE '^(overlay|nsfs) ' | cut -d ' ' -f 2)
  printf '%s\n' "$mounted" | sed 's/^/mounted=/'
  { cat /etc/fstab | sed -n 's|^[[:space:]]*[^#[:space:]][^[:space:]]*[[:space:]]\{1,\}\(/[^[:space:]]*\).*|\1|p'
    cat /etc/systemd/system/*.mount | sed -n 's/^Where *= *//p'
  } 2>/dev/null | sed 's|\(.\)/$|\1|' | grep -vxF "$mounted" | sed 's/^/missing=/' | grep . &&
    [ -z "$directory" ] && directory=$(timeout 5 docker info --format '{{.DockerRootDir}}' </dev/null 2>/dev/null)
  echo "directory=$directory"`;

/**
 * @param directory Docker's data directory, if it is known
 * @returns undefined if the machine has no systemd
 * @throws UnreachableError
 */
export async function readMounts(engine: Engine, directory = ''): Promise<Mounts | undefined> {
  const lines = (await engine.shell(`directory=${singleQuoted(directory)}${script}`)).split('\n');
  if (!lines.includes('systemd')) return undefined;
  const values = (key: string) =>
    lines.flatMap((line) => (line.startsWith(`${key}=`) ? line.slice(key.length + 1) : []));
  const [[state], mounted] = [values('LoadState'), values('mounted')];
  const units = [...values('Requires'), ...values('BindsTo')].flatMap((list) => list.replaceAll('"', '').split(' '));
  const required = units.filter((unit) => unit.endsWith('.mount')).map(mountPointOf);
  const known = values('directory').find((one) => one.startsWith('/'));
  const volumes = `${known ?? defaultDirectory}/volumes/`;
  const holdsVolumes = (point: string) => !ofSystem.includes(point) && volumes.startsWith(`${point}/`);
  // A Docker that is held back cannot tell its directory.
  const matters = (point: string) => holdsVolumes(point) || (known === undefined && required.includes(point));
  return {
    missing: values('missing').find(matters),
    own: mounted.filter(holdsVolumes).sort((a, b) => b.length - a.length)[0],
    required: state === undefined ? undefined : required,
    isUnmanaged: state === 'not-found',
  };
}

/** Undoes systemd-escape. `systemctl show` doubles the backslashes. */
function mountPointOf(unit: string): string {
  const path = unit.replace(/^-?(.*)\.mount$/, '/$1').replaceAll('-', '/');
  return path.replace(/\\+x([0-9a-f]{2})/g, (_, code: string) => String.fromCharCode(parseInt(code, 16)));
}
