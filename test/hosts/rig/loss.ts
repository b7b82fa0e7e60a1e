import type { TestHost } from './host.js';

/** The host loses that share of the packets that arrive, at random; 0 ends it. */
export async function setLoss(host: TestHost, percent: number): Promise<void> {
  const rule = `iifname eth0 numgen random mod 100 <= ${percent - 1} drop`;
  const table = `table ip loss {\n chain arriving {\n type filter hook prerouting priority raw; ${rule}\n }\n}\n`;
  // declared first, because only a table that exists can be deleted
  await host.run(['nft', '--file', '-'], `table ip loss\ndelete table ip loss\n${percent > 0 ? table : ''}`);
}
