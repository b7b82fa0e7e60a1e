/** The part of `provision` that installs packages. Pure. */
import { runningServers, type Facts } from './facts.js';
import { beginWork, endWork, type Decision } from './step.js';

const work = 'packages';
/** Setting up one of these may restart Docker. */
const ofEngine = ['docker.io', 'docker-ce', 'containerd', 'containerd.io'];
/** Seconds. A new cloud machine installs its updates during its first minutes. */
const lockPatience = 900;

/** @param wanted besides Docker */
export function planPackages(facts: Facts, wanted: readonly string[]): Decision {
  const { has, packages, pending } = facts;
  const isInstalled = (name: string) => packages.get(name) === 'installed';
  const isUnfinished = (name: string) => /^(half-|unpacked|triggers-)/.test(packages.get(name) ?? '');
  if (has.has('snap') || isInstalled('podman-docker')) {
    const [what, removal] = has.has('snap')
      ? ['a snap, which keeps its data and its services elsewhere', 'snap remove docker']
      : ['Podman under the name docker', 'apt-get remove podman-docker'];
    return { refusals: [`its Docker is ${what}; if it has no data that you need, run "${removal}" there`] };
  }
  // Debian's packages conflict with Docker's own
  const isUpstream = ['docker-ce', 'docker-ce-cli', 'containerd.io'].some(isInstalled);
  const [engine, client] = isUpstream ? ['docker-ce', 'docker-ce-cli'] : ['docker.io', 'docker-cli'];
  const names = [
    // on a kernel with AppArmor, Docker starts no container without its parser
    ...(has.has('dockerd') ? [] : [engine, 'ca-certificates', ...(has.has('apparmor') ? ['apparmor'] : [])]),
    ...(has.has('docker') ? [] : [client]),
    ...[engine, client].filter(isUnfinished),
    ...wanted,
    // since a failed run, the user may have installed a Docker that conflicts with the one that it has tried
    ...(pending.get(work)?.match(/\S+/g) ?? []).filter((name) => !name.startsWith('docker')),
  ];
  const missing = [...new Set(names)].filter((name) => !isInstalled(name));
  if (missing.length === 0 && !pending.has(work)) return {};
  const halfway = ofEngine.find(isUnfinished);
  if (halfway !== undefined && runningServers(facts).length > 0) {
    const fix = 'run "dpkg --configure -a" there as the command of maintain';
    return { refusals: [`an upgrade of ${halfway} is unfinished, and apt could restart Docker to finish it; ${fix}`] };
  }
  const title = missing.length === 0 ? 'Finish an interrupted installation' : `Install ${missing.join(', ')}`;
  return { steps: [{ title, script: installation(missing, ofEngine.filter(isInstalled)) }] };
}

/** @param kept packages that must not be upgraded */
function installation(names: readonly string[], kept: readonly string[]): string {
  return `${beginWork(work, names.join(' '))}
    # needrestart would restart Docker for a library that has been upgraded.
    export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
    # Neither dpkg nor "apt-get update" can wait for a lock.
    patiently() {
      local output=/run/pgraft-provision.output
      until "$@" 2>&1 | tee $output; do
        grep -qE 'Could not get lock|lock was locked|is locked by another' $output && ((SECONDS < ${lockPatience})) || return 1
        sleep 3
      done
    }
    # apt repairs what dpkg cannot, and a source that fails may be one that is not needed.
    patiently dpkg --force-confold --configure --pending || true
    patiently apt-get --quiet update || true
    install=(apt-get --quiet --yes --fix-broken --no-remove --no-install-recommends -o Dpkg::Options::=--force-confold install)
    for name in ${names.join(' ')}; do
      # Before Debian 13, and on Ubuntu, the client is a part of docker.io.
      [[ $name == docker-cli && $(apt-cache policy docker-cli) != *'Candidate: '[0-9]* ]] || install+=("$name")
    done
    simulated=$("\${install[@]}" --simulate)
    for name in ${kept.join(' ')}; do
      [[ $simulated == *"Inst $name "* ]] || continue
      echo "apt would also upgrade $name, which may restart Docker; upgrade it first, under maintain if a server runs here"
      exit 1
    done
    patiently "\${install[@]}"
    ${endWork(work)}`;
}
