/** The rules that `init` writes for other addresses than the guide's, which the other tests load. */
import { expect, it } from 'vitest';
import { firewallRules } from '../../scripts/init/firewall.js';
import { readFlags } from '../../scripts/init/values.js';
import { run } from '../support/shell.js';

it.each([
  { hosts: 'root@10.0.0.1', firewall: '10.0.1.7' },
  { hosts: 'root@10.0.0.1,db2=10.0.0.2,10.0.0.3:2222', firewall: '10.0.0.0/16,10.0.1.0/24,192.168.1.7' },
])('nft accepts the rules for $hosts and $firewall', async (flags) => {
  const { hosts = [], firewall = [] } = readFlags(flags);
  const input = firewallRules(hosts, firewall);
  const { status, output } = await run('unshare', ['--net', 'nft', '--check', '--file', '-'], { input });
  expect(status, output).toBe(0);
});
