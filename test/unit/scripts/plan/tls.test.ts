import { describe, expect, it } from 'vitest';
import { tlsTrigger, type DeclaredTls } from '../../../../cluster/tls.js';
import type { Attributes, ResourceChange } from '../../../../scripts/plan/terraform-plan.js';
import { tlsChanges } from '../../../../scripts/plan/tls.js';

interface Side {
  readonly tls?: Partial<DeclaredTls>;
  readonly ip?: string;
}

function reviewed(before: Side, after: Side) {
  const change = (address: string, of: (side: Side) => Attributes): [string, ResourceChange] => [
    address,
    { address, action: 'replace', before: of(before), after: of(after), unknown: {}, reason: undefined },
  ];
  const join = change('terraform_data.join', ({ tls }) => ({
    triggers_replace: tls && { tls: tlsTrigger({ names: ['one'], required: false, ...tls }) },
  }));
  const server = change('docker_container.primary', ({ ip = '127.0.0.1' }) => ({ ports: [{ ip }] }));
  return tlsChanges({ resources: new Map([join, server]) }, true);
}

const [offered, required] = [{ tls: {} }, { tls: { required: true } }];

describe('the review', () => {
  it.each([
    [{}, {}, undefined, undefined],
    [required, required, undefined, undefined],
    [{}, offered, 'turns TLS on', undefined],
    [{}, required, 'turns TLS on and requires it', 'Clients without TLS are refused'],
    [offered, required, 'requires TLS', 'sslmode=disable'],
    [required, offered, 'no longer requires TLS', 'plain text is accepted again'],
    [offered, {}, 'turns TLS off', 'nothing is encrypted any more'],
    [offered, { tls: { names: ['two'] } }, 'replaces the TLS certificate', undefined],
    [{ tls: { files: 'ca one' } }, { tls: { files: 'ca two' } }, 'replaces the TLS certificate', undefined],
    [offered, { tls: { files: 'ca one' } }, 'replaces the TLS certificate', 'The CA changes'],
  ])('of %j to %j says: %s', (before, after, clause, warning) => {
    const warnings = warning === undefined ? [] : [expect.stringContaining(warning)];
    expect(reviewed(before, after)).toEqual({ clause, warnings, remarks: [] });
  });

  it('warns of a port beyond loopback without TLS, and goes on remarking on it', () => {
    const open = { ip: '192.0.2.7' };
    const sentence = [expect.stringContaining('published on 192.0.2.7 without TLS')];
    expect(reviewed({}, open)).toMatchObject({ warnings: sentence, remarks: [] });
    expect(reviewed(open, open)).toMatchObject({ warnings: [], remarks: sentence });
    expect(reviewed({ ...open, ...offered }, open).warnings.slice(1)).toEqual(sentence);
    for (const after of [{ ...open, ...offered }, { ip: '::1' }])
      expect(reviewed({}, after)).toMatchObject({ warnings: [], remarks: [] });
  });
});
