/** The part of `provision` that installs the firewall's program. Pure, apart from reading the package's files. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { shownRanges } from '../../../cluster/address-ranges.js';
import type { Admission } from '../../../cluster/firewall.js';
import { firewallFiles, firewallUnits } from '../../access/firewall.js';
import { unitOf, type Facts } from './facts.js';
import { beginWork, endWork, type Decision, type Step } from './step.js';

const work = 'firewall';

/** The program closes nothing by itself, so a cluster without the setting gets it too, for the day when it has one. */
export function planFirewall(facts: Facts): Decision {
  const { enabled, active } = unitOf(facts, 'nftables.service');
  const isUnused = ['disabled', 'not-found'].includes(enabled) && active === 'inactive';
  const isUsed = !isUnused && (enabled !== 'masked' || active === 'active');
  return {
    packages: ['nftables', 'sudo'],
    steps: [...(isUnused ? [masking] : []), ...installation(facts)],
    warnings: isUsed
      ? [
          "nftables.service is in use, and stays as it is. If it deletes all rules when it is reloaded, the cluster's " +
            "rules return by themselves, but Docker's do not: run this command again then",
        ]
      : [],
  };
}

const masking: Step = {
  title: "Mask the unused nftables.service, whose start would delete Docker's rules",
  // a package that was removed may have left it enabled
  script: `systemctl --quiet is-enabled nftables.service || systemctl --quiet is-active nftables.service ||
    systemctl --quiet mask nftables.service`,
};

function installation(facts: Facts): Step[] {
  const outdated = firewallFiles
    .map((file) => ({ ...file, bytes: readFileSync(file.source) }))
    .filter(({ target, mode, bytes }) => {
      return facts.files.get(target) !== `${createHash('sha256').update(bytes).digest('hex')} ${mode} 0`;
    });
  const isRunning = (unit: string) =>
    unitOf(facts, unit).enabled === 'enabled' && unitOf(facts, unit).active === 'active';
  if (outdated.length === 0 && firewallUnits.every(isRunning) && !facts.pending.has(work)) return [];
  // sudo and systemd ignore a name that ends so, and a faulty sudoers file would take sudo from everybody
  const writes = outdated.map(
    ({ target, mode, bytes }) => `mkdir -p "$(dirname ${target})"
      base64 --decode <<<${bytes.toString('base64')} >${target}.new
      chmod ${mode} ${target}.new
      ${target.startsWith('/etc/sudoers') ? `visudo -c -q -f ${target}.new` : ''}
      sync ${target}.new
      mv ${target}.new ${target}`,
  );
  const units = firewallUnits.join(' ');
  const script = [
    beginWork(work),
    ...writes,
    `systemctl daemon-reload; systemctl --quiet enable ${units}; systemctl restart ${units}`,
    endWork(work),
  ].join('\n');
  const title =
    outdated.length === 0
      ? `Start the firewall's ${units}`
      : `${facts.files.size > 0 ? 'Update' : 'Install'} and start the firewall's ${units}`;
  return [{ title, script }];
}

/** ufw stays as it is. Docker's published ports bypass it, but the servers listen on the machine's own network. */
export function ufwWarning({ machines, networks, clientPorts, machinePorts }: Admission): string {
  return (
    `ufw is active, and stays as it is. It must admit ${machines.join(', ')} at the TCP ports ` +
    `${[...clientPorts, ...machinePorts].join(',')}, and ${shownRanges(networks) || 'your clients'} and the machine's own containers at ` +
    `${clientPorts.join(',')}, each with "ufw allow from <source> to any port <ports> proto tcp" (docs/reference/machines.md#other-firewalls)`
  );
}
