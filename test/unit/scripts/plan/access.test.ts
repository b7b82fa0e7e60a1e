import { describe, expect, it } from 'vitest';
import { declaredPolicy, noRules } from '../../../../cluster/access.js';
import { catalogOf } from '../../../../cluster/catalog.js';
import { checkSettings } from '../../../../cluster/settings/checks.js';
import { reviewAccess, type AccessChange } from '../../../../scripts/plan/access.js';

const [office, desk] = [['10.1.0.0/16'], ['10.1.0.5']];

function review(from: object, to: object, more: Partial<AccessChange> = {}) {
  const sideOf = (given: object, policy = noRules) => {
    const settings = checkSettings({ ...given }, 'test');
    return { policy: declaredPolicy(catalogOf(settings), policy), hasPoolers: settings.pooler !== undefined };
  };
  const before = sideOf(from);
  return reviewAccess({ before, after: sideOf(to, before.policy), created: [], hasHosts: false, ...more });
}

describe('the review of allowFrom', () => {
  it('warns of a narrowed and of a widened list, also where a role falls back to the default', () => {
    const [plain, limited] = [{}, { allowFrom: desk }].map((web) => ({ allowFrom: office, roles: { web } }));
    expect(review({ ...plain }, { ...limited }).warnings).toEqual([
      'allowFrom is narrowed, and open sessions from the other addresses end: for web from 10.1.0.0/16 to 10.1.0.5.',
    ]);
    expect(review({ ...limited }, { ...plain }).warnings).toEqual([
      'allowFrom is widened: for web from 10.1.0.5 to 10.1.0.0/16.',
    ]);
    expect(review({ allowFrom: office }, {}).warnings).toEqual([expect.stringMatching(/widened.* to anywhere/)]);
  });

  it('has nothing to say of a deleted line, or of the same addresses in other words', () => {
    const nothing = { changes: [], warnings: [], remarks: [] };
    expect(review({ roles: { web: { allowFrom: desk } } }, {})).toEqual(nothing);
    expect(review({ allowFrom: office }, { allowFrom: ['10.1.0.0/17', '10.1.128.0/17'] })).toEqual(nothing);
  });

  it('says that 0.0.0.0 admits nobody, in the change that brings it', () => {
    const nobody = { allowFrom: ['0.0.0.0'], roles: { web: { allowFrom: ['::', ...desk] } } };
    expect(review({}, nobody).remarks).toEqual([
      expect.stringMatching(/^Warning: allowFrom has 0\.0\.0\.0, .*admits nobody; write 0\.0\.0\.0\/0 /),
      expect.stringMatching(/^Warning: allowFrom of role "web" has ::, .*write ::\/0 /),
    ]);
    expect(review(nobody, { ...nobody, allowFrom: ['0.0.0.0', ...office] }).remarks).toEqual([]);
    expect(review({}, { allowFrom: ['0.0.0.0/0'] }).remarks).toEqual([]);
  });

  it('warns of a new role only if it gets addresses beyond the default', () => {
    const withNew = (allowFrom: string[]) =>
      review({ allowFrom: office }, { allowFrom: office, roles: { web: { allowFrom } } }, { created: ['web'] });
    expect(withNew(desk)).toMatchObject({ changes: ['web may log in from 10.1.0.5'], warnings: [] });
    expect(withNew(['10.0.0.0/8']).warnings).toEqual([expect.stringContaining('widened')]);
  });

  it('warns when a wider default takes the poolers from a role whose own list stays', () => {
    const [from = {}, to = {}] = [desk, office].map((allowFrom) => ({
      pooler: true,
      allowFrom,
      roles: { web: { allowFrom: desk } },
    }));
    expect(review(from, to).warnings).toContainEqual(expect.stringContaining('The poolers refuse web,'));
  });

  it("remarks whom new poolers refuse, and with hosts warns of what they change for the machines' clients", () => {
    const from = { allowFrom: office, roles: { web: { allowFrom: desk } } };
    const to = { ...from, pooler: true };
    expect(review(from, to)).toMatchObject({ warnings: [], remarks: [expect.stringContaining('refuse web,')] });
    expect(review(from, to, { hasHosts: true }).warnings).toEqual([
      expect.stringContaining("from outside the cluster's machines"),
      expect.stringContaining("every program on the cluster's machines"),
    ]);
  });
});
