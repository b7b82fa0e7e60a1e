/** The parts of `provision` that keep Docker usable. Pure. */
import { nodeLabel } from '../../../cluster/topology.js';
import { singleQuoted } from '../../lib/single-quoted.js';
import { runningServers, unitOf, type Facts } from './facts.js';
import { beginWork, endWork, type Decision, type Step } from './step.js';

/** Seconds. */
const healthDeadline = 600;
const localDocker = 'docker --host unix:///run/docker.sock';

/** A unit may start only three times in a minute. */
const forgetStarts = 'systemctl reset-failed docker.service 2>/dev/null || true';

export function planAccess({ user, isInGroup }: Facts): Decision {
  if (isInGroup) return {};
  const title = `Add ${user} to the group docker, which gives its next logins the power of root`;
  const script = `groupadd --force --system docker; usermod --append --groups docker ${singleQuoted(user)}`;
  return { steps: [{ title, script }] };
}

/** @param diskSteps come before these steps. They start Docker, if it is down or they stop it */
export function planService(facts: Facts, prefix: string, diskSteps: readonly Step[]): Decision {
  const { enabled, active } = unitOf(facts, 'docker.service');
  if (enabled === 'masked' || (enabled === 'masked-runtime' && diskSteps.length === 0))
    return { refusals: ['docker.service is masked; if Docker may run there, run "systemctl unmask docker.service"'] };
  const steps: Step[] = [];
  if (enabled === 'disabled' || active !== 'active') {
    const script = `${forgetStarts}; systemctl --quiet enable --now docker.service`;
    steps.push({ title: 'Start Docker, now and at every boot', script });
  } else if (facts.rules.get(prefix)?.lacksDockerRules === true && !diskSteps.some((step) => step.stopsDocker)) {
    const script = `${forgetStarts}; systemctl restart docker.service`;
    steps.push({ title: 'Restart Docker, whose own firewall rules are gone', script, stopsDocker: true });
  }
  return { steps };
}

/** Docker does not start a server again that `maintain` has stopped. So the machine records it until it is back. */
export function stopRecord(prefix: string) {
  const work = `stopped-${prefix}`;
  return {
    in: ({ pending }: Facts) => pending.get(work),
    begin: (server: string): Step => ({
      title: `Note that ${server} is to run again`,
      script: beginWork(work, server),
    }),
    end: (server: string): Step => ({
      title: `Start ${server}, which provision has stopped`,
      script: `found=$(${localDocker} ps --all --quiet --filter ${singleQuoted(`name=^/?${server}$`)})
        [[ -z $found ]] || ${localDocker} start ${singleQuoted(server)}
        ${endWork(work)}`,
    }),
  };
}

/**
 * `step`, for a machine whose servers may have started since it was looked at. It fails if one runs that the plan has not
 * named, and ends when the other clusters' servers are healthy again.
 */
export function sparingServers(step: Step, facts: Facts, prefix: string): Step {
  if (step.stopsDocker !== true) return step;
  const others = runningServers(facts)
    .filter(({ cluster }) => cluster !== prefix)
    .map(({ name }) => name)
    .join(' ');
  const script = `if systemctl --quiet is-active docker.service; then
      running=$(${localDocker} ps --filter label=${nodeLabel} --format '{{.Names}}')
      for name in $running; do
        [[ ' ${others} ' == *" $name "* ]] || { echo "the server $name has started since the plan was made"; exit 1; }
      done
    fi
    ${step.script}
    SECONDS=0
    for name in ${others}; do
      until [[ $(${localDocker} inspect --format '{{.State.Health.Status}}' "$name") == healthy ]]; do
        ((SECONDS < ${healthDeadline})) || { echo "the server $name has not become healthy again"; exit 1; }
        sleep 1
      done
    done`;
  return { ...step, script };
}
