import { describe, expect, it } from 'vitest';
import { settingTriggers } from '../../../../cluster/join-triggers.js';
import { tlsChanges } from '../../../../scripts/plan/tls.js';
import { issued, writeIdentity } from '../../../support/certificates.js';
import { declared, newHome } from '../operations/tls/world.js';

type Settings = Readonly<Record<string, unknown>>;

/** The hosts of whose loss the review warns. */
function lost(from: Settings, to: Settings): string[] {
  const [before, after] = [from, to].map((one) => ({ triggers_replace: settingTriggers(declared(one)) }));
  const address = 'terraform_data.join';
  const join = { address, action: 'replace', before, after, unknown: {}, reason: undefined } as const;
  const { warnings } = tlsChanges({ resources: new Map([[address, join]]) }, true);
  return warnings.flatMap((warning) => / lose (.*): clients/.exec(warning)?.[1]?.split(', ') ?? []);
}

const host = (id: number, name?: string, more = {}) => ({ [id]: { ssh: `root@192.0.2.${id}`, name, ...more } });
const [first, second] = [host(1, 'a.example.com'), host(2, 'b.example.com')];
const hosts = { ...first, ...second };

async function own(certified: readonly string[]) {
  return { ...writeIdentity(newHome(), await issued({ names: certified })), names: ['db.example.com'] };
}

describe('the review warns of the hosts by which clients can no longer connect', () => {
  it.each([
    ['another name', { ...first, ...host(2, 'c.example.com') }, ['b.example.com']],
    ['no name', { ...first, ...host(2) }, ['b.example.com']],
    ['a further name', { ...hosts, ...host(3, 'c.example.com') }, []],
    [
      'a name taken over',
      { ...first, ...host(2, 'b.example.com', { state: 'lost' }), ...host(3, 'b.example.com') },
      [],
    ],
  ])('for %s', (_, changed, expected) => {
    expect(lost({ hosts }, { hosts: changed })).toEqual(expected);
  });

  it('for a wildcard that replaces the certificate of the cluster', async () => {
    const gone = lost({ hosts }, { hosts, tls: await own(['*.example.com']) });
    expect(gone).toEqual(expect.arrayContaining(['192.0.2.1', '192.0.2.2']));
    expect(gone.filter((one) => one.endsWith('.example.com'))).toEqual([]);
  });

  it("for another name of the cluster's one machine", async () => {
    const tls = await own(['*.example.com']);
    expect(lost({ tls }, { tls: { ...tls, names: ['sql.example.com'] } })).toEqual(['db.example.com']);
  });

  it("for the poolers' name in the cluster's own certificate", () => {
    const site = { hosts, bindAddress: 'machine' };
    expect(lost({ ...site, tls: { names: ['db.example.com'] } }, site)).toEqual(['db.example.com']);
  });

  it('but not for its renewal, or for a new machine under it', async () => {
    const tls = await own(['*.example.com']);
    expect(lost({ hosts, tls }, { hosts, tls: await own(['*.example.com']) })).toEqual([]);
    expect(lost({ hosts, tls }, { hosts: { ...hosts, ...host(3, 'c.example.com') }, tls })).toEqual([]);
  });
});
