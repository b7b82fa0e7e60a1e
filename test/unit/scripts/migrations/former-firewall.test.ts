import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Admission } from '../../../../cluster/firewall.js';
import {
  formerFirewallIn,
  planRetirement,
  type FormerFirewall,
} from '../../../../scripts/migrations/former-firewall.js';
import { statementsOf } from '../../../../scripts/migrations/nft-statements.js';

const guide = `table inet pgraft
delete table inet pgraft
table inet pgraft {
  chain ports {
    type filter hook prerouting priority dstnat - 1
    iifname { "lo", "docker0" } accept
    iifname "br-*" accept
    ip saddr { 10.0.0.1, 10.0.0.2, 10.0.0.3 } accept
    ip saddr 10.0.1.0/24 tcp dport { 5432, 6432, 6433, 6777, 8008, 9187 } accept
    tcp dport { 5432, 5433, 6432, 6433, 6777, 7001, 8008, 9187 } drop
  }
}
`;
const admission: Admission = {
  machines: ['10.0.0.1', '10.0.0.2', '10.0.0.3'],
  networks: ['10.0.1.0/24'],
  clientPorts: [5432, 8008],
  machinePorts: [7001],
};

function plan(former: Partial<FormerFirewall>, others: Readonly<Record<string, Admission | undefined>> = {}) {
  const clusters = new Map(Object.entries({ shop: admission, ...others }));
  return planRetirement({ ...formerFirewallIn([]), ...former }, { admission, clusters });
}

function keptOf(file: string): string | undefined {
  const written = /<<<'(\S*)' /.exec(plan({ file }).retirement?.script ?? '')?.[1];
  return written && Buffer.from(written, 'base64').toString('latin1');
}

describe("the table of 0.4.0's guide", () => {
  it('goes with its file and its unit if the file has no other rules', () => {
    const { retirement, losses, obstacle } = plan({ file: `# ours\nflush ruleset\n${guide}` });
    expect(retirement?.title).toContain('with /etc/pgraft.nft and pgraft-firewall.service');
    expect([losses, obstacle]).toEqual([[], undefined]);
  });

  it('leaves an empty file if the configuration of nftables.service includes that', () => {
    const { retirement } = plan({ ...formerFirewallIn(['includer /etc/nftables.conf']), file: guide });
    expect(retirement?.script).toContain("<<<'' >/etc/pgraft.nft.new");
    expect(retirement?.script).not.toContain('rm -f');
  });

  it('is found in the kernel alone, and in a file on one line', () => {
    expect(plan({ loaded: guide.replace('- 1', '- 1; policy accept;') }).retirement).toBeDefined();
    const line = 'table inet pgraft { chain ports { tcp dport {5432,7001} counter drop comment "db"; }; }';
    expect(plan({ file: line }).retirement).toBeDefined();
    expect(plan({ file: 'table inet pgraft-shop {\n}\ntable inet pgraft_mine {\n}\n' })).toEqual({});
  });

  it.each(['\n', '\r\n'])('leaves every other byte of the file, with lines that end in %j', (end) => {
    const before = '#!/usr/sbin/nft -f\n# table inet pgraft { caf\xe9\ndefine web = { 80,\n 443 }\n'.replaceAll(
      '\n',
      end,
    );
    const after = 'table inet pgraft2 {\n chain input { tcp dport 1 \\\n drop comment "} #"; }\n}'.replaceAll(
      '\n',
      end,
    );
    expect(keptOf(before + guide.replaceAll('\n', end) + after)).toBe(before + after);
  });

  it('names those whom only it admits', () => {
    const more =
      '10.0.1.0/24 accept\n ip6 saddr fd00::/64 accept\n iifname "wg0" accept\n ip saddr { 10.0.0.0/23,\n 10.9.9.9 }';
    const [loss] = plan({ file: guide.replace('10.0.1.0/24', more) }).losses ?? [];
    expect(loss).toMatch(
      /: fd00::\/64; any client that needs the rule "iifname "wg0" accept"; 10\.0\.0\.0, 10\.0\.0\.4\/30, .*10\.9\.9\.9$/,
    );
    expect(loss).not.toContain('10.0.1.');
  });

  it.each([
    ['a rule of the user', { file: guide.replace('  }', 'udp dport 53 drop\n}') }, 'udp dport 53 drop'],
    ['a chain of the user', { loaded: guide.replace(/\}\n$/, 'chain input { drop; }\n}') }, 'chain input'],
    ['a rule that is added later', { file: `${guide}add rule inet pgraft ports tcp dport 1 drop` }, 'add rule'],
    ['a port of the user', { file: guide.replace('9187 } drop', '9187, 9100-9101 } drop') }, ': 9100, 9101;'],
    ['a port that another program uses', { file: guide, listening: [22, 5432, 6432] }, ': 6432;'],
    ['another file', { loaded: guide, elsewhere: ['/etc/nftables.conf'] }, '/etc/nftables.conf would load it'],
  ])('stays for %s', (_, former, reason) => {
    const { retirement, obstacle } = plan(former);
    expect([retirement, obstacle]).toEqual([undefined, expect.stringContaining(reason)]);
  });

  it('stays until a second cluster on the machine has rules of its own', () => {
    const file = guide.replace('9187 } drop', '9187, 5442 } drop');
    expect(plan({ file }, { copy: undefined }).obstacle).toContain('may protect cluster copy');
    expect(plan({ file }, { copy: { ...admission, clientPorts: [5442] } }).retirement?.script).toContain(
      "'shop' 'copy'",
    );
  });
});

it('the statements of any text make up that text', () => {
  const text = fc.string({ unit: fc.constantFrom('a', ' ', '{', '}', '"', '#', ';', '\\', '\r', '\n') });
  fc.assert(
    fc.property(text, (file) => {
      expect(
        statementsOf(file)
          .map(({ source }) => source)
          .join(''),
      ).toBe(file);
    }),
  );
});
