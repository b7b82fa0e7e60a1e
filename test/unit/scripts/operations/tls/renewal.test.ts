import { describe, expect, it } from 'vitest';
import { dayMs } from '../../../../../cluster/certificates.js';
import { isRenewalDue } from '../../../../../scripts/operations/tls/rotate.js';
import { serverLines, type Identity } from '../../../../../scripts/state/tls-state.js';
import { issued } from '../../../../support/certificates.js';
import { container, fakeDocker, ok, unanswered } from '../../fakes.js';
import { newHome } from './world.js';

const endingIn = async (days: number) => issued({ now: Date.now() - (730 - days) * dayMs });
const having = (identity: Identity) => ok(serverLines({ ...identity, links: 'require', clients: 'require' }));

/** From a machine without tls.json. @param answers of each server */
async function isDue(...answers: (typeof unanswered)[]) {
  newHome();
  const servers = answers.map((_, index) => container(index + 1));
  const answer = (name: string) => answers[servers.findIndex((one) => one.container === name)] ?? unanswered;
  return isRenewalDue('pgraft', fakeDocker(servers, answer));
}

describe('rotate-tls --if-due', () => {
  it.each([
    [61, false],
    [59, true],
    [-1, true],
  ])("with %d days left renews the cluster's certificate: %s", async (days, expected) => {
    expect(await isDue(having(await endingIn(days)), unanswered)).toBe(expected);
  });

  it("leaves a user's certificate alone, and a cluster without TLS", async () => {
    expect(await isDue(having({ ...(await endingIn(1)), authorityKey: undefined }))).toBe(false);
    expect(await isDue(ok())).toBe(false);
  });

  it('does not take silence for a certificate that lasts', async () => {
    await expect(isDue(unanswered)).rejects.toThrow("the certificate's expiry is not known: pgraft-primary");
  });
});
