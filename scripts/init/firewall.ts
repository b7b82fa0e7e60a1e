/** The firewall of docs/guide/production.md. A test holds these texts equal to the blocks of that page. Pure. */
import type { Machine } from '../../cluster/hosts.js';

export const firewallPaths = { rules: 'firewall/pgraft.nft', unit: 'firewall/pgraft-firewall.service' };

/** @param networks of the clients, in IPv4 and without overlaps */
export function firewallRules(machines: readonly Machine[], networks: readonly string[]): string {
  const clients = networks.length === 1 ? networks.join('') : `{ ${networks.join(', ')} }`;
  return `table inet pgraft
delete table inet pgraft
table inet pgraft {
  chain ports {
    type filter hook prerouting priority dstnat - 1
    iifname { "lo", "docker0" } accept
    iifname "br-*" accept
    ip saddr { ${machines.map(({ address }) => address).join(', ')} } accept
    ip saddr ${clients} tcp dport { 5432, 6432, 6433, 6777, 8008, 9187 } accept
    tcp dport { 5432, 5433, 6432, 6433, 6777, 7001, 8008, 9187 } drop
  }
}
`;
}

export const firewallUnit = `[Unit]
After=nftables.service
PartOf=nftables.service
ReloadPropagatedFrom=nftables.service
Before=docker.service

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/usr/sbin/nft --file /etc/pgraft.nft
ExecReload=/usr/sbin/nft --file /etc/pgraft.nft

[Install]
WantedBy=multi-user.target nftables.service
`;
