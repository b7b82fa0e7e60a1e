import { readFileSync } from 'node:fs';
import pg from 'pg';
import { beforeEach, describe, expect, it } from 'vitest';
import { localEngine, openEngines } from '../../../../scripts/access/engines.js';
import { dayMs } from '../../../../cluster/certificates.js';
import { serverLines, type Identity } from '../../../../scripts/state/tls-state.js';
import { readTlsView } from '../../../../scripts/status/certificates.js';
import { driverUrl } from '../../../../scripts/status/driver-urls.js';
import { problemsOf } from '../../../../scripts/status/health.js';
import { remarksOf } from '../../../../scripts/status/remarks.js';
import { statusPage } from '../../../../scripts/status/status-page.js';
import { companyCertificate, issued, writeIdentity } from '../../../support/certificates.js';
import { fakeDocker, healthyView, ok, withNode } from '../fakes.js';
import { newHome } from '../operations/tls/world.js';
import { playPostgres } from '../played-postgres.js';

const takenAt = Date.parse(healthyView(3).takenAt);
const endingIn = async (days: number) => issued({ now: takenAt - (730 - days) * dayMs });
let home: string;

beforeEach(() => {
  home = newHome();
});

/** The status from a machine without tls.json. @param shown by each server */
async function status(stored: Identity | undefined, shown = [stored, stored, stored], now = takenAt) {
  const played = await Promise.all(shown.map(async (identity) => playPostgres(identity)));
  const healthy = { ...healthyView(3), takenAt: new Date(now).toISOString() };
  const view = { ...healthy, nodes: healthy.nodes.map((node, i) => ({ ...node, endpoint: played[i]?.endpoint })) };
  const answer = () => {
    if (stored === undefined) throw new Error('no container has to be asked');
    return ok(serverLines({ ...stored, links: 'require', clients: 'require' }));
  };
  const docker = { ...fakeDocker([], answer), ...openEngines(localEngine()) };
  const read = { ...view, tls: await readTlsView(docker, {}, view) };
  return { page: statusPage(read), problems: problemsOf(read), remarks: remarksOf(read) };
}

describe('the status', () => {
  it('says nothing of TLS where there is none', async () => {
    expect((await status(undefined)).page).not.toContain('TLS');
  });

  it('shows the dates, and warns from 60 days before the expiry', async () => {
    const early = await status(await endingIn(61));
    expect(early).toMatchObject({ problems: [], remarks: [] });
    expect(early.page).toContain("Certificate : the cluster's, valid until 2026-03-04, its CA until 2044-03-04");
    expect(await status(await endingIn(60))).toMatchObject({
      problems: [],
      remarks: [expect.stringMatching(/certificate expires on 2026-03-03.*npm run rotate-tls replaces it/)],
    });
  });

  it('warns of a short certificate in the last quarter of its life', async () => {
    const files = companyCertificate(home, ['IP:127.0.0.1']);
    const [certificate = '', key = '', authority = ''] = [files.certificate, files.key, files.ca].map((file) =>
      readFileSync(file, 'utf8'),
    );
    const remarksWith = async (days: number) =>
      (await status({ certificate, key, authority }, undefined, Date.now() + (90 - days) * dayMs)).remarks;
    expect(await remarksWith(23)).toEqual([]);
    expect(await remarksWith(22)).toContainEqual(expect.stringMatching(/^the TLS certificate expires on/));
  });

  it('asks the containers when no server completes a handshake', async () => {
    const own = await endingIn(-1);
    const broken = { ...own, key: '', certificate: '' };
    const { problems } = await status(own, [broken, broken, broken]);
    expect(problems).toEqual([expect.stringContaining('expired on')]);
  });

  it('takes the stage only from the servers that accept connections, although all were asked', async () => {
    const own = await endingIn(700);
    const { endpoint } = await playPostgres(own);
    const view = withNode(withNode(healthyView(2), 1, { endpoint }), 2, {
      postgres: { accepting: false, problem: 'it is starting' },
    });
    const given = view.nodes.map(({ id, container }) => {
      const stdout = serverLines({ ...own, links: 'require', clients: id === 1 ? 'require' : 'allow' });
      return { container, known: true as const, cause: '', ...ok(stdout) };
    });
    const docker = { ...fakeDocker([], () => ok()), ...openEngines(localEngine()) };
    expect(await readTlsView(docker, {}, view, given)).toMatchObject({ required: true, deviations: [] });
  });

  it('warns of the CA too', async () => {
    const signer = await issued({ now: takenAt - 7_300 * dayMs });
    const { remarks } = await status(await issued({ signer, now: takenAt }));
    expect(remarks).toEqual([expect.stringMatching(/the CA .* expires on 2026-01-07.*rotate-tls -- --new-ca/)]);
  });

  it("is not healthy after the expiry, and sends the owner of a user's certificate to its files", async () => {
    const { problems } = await status({ ...(await endingIn(-1)), authorityKey: undefined });
    expect(problems).toEqual([expect.stringMatching(/expired on 2026-01-01.*replace the files that tls names/)]);
  });

  it('judges by what each server shows, not by what it has stored', async () => {
    const own = await endingIn(700);
    const shown = [undefined, await endingIn(700), await issued({ signer: own, now: takenAt - dayMs })];
    const { problems, remarks } = await status(own, shown);
    expect(problems.map((line) => line.replace(/;.*/, ''))).toEqual([
      'pgraft-primary shows no certificate that clients accept',
      'pgraft-replica1 shows no certificate that clients accept',
    ]);
    expect(remarks).toEqual([expect.stringContaining('pgraft-replica2 shows a former certificate')]);
  });
});

describe.each(['node-postgres', 'prisma'] as const)('the URL for %s', (driver) => {
  it('makes node-postgres reject another CA and another address', async () => {
    const logIn = async (shown: Identity, trusted: Identity) => {
      const { endpoint, logins } = await playPostgres(shown);
      const { ca: authority } = writeIdentity(home, trusted);
      const target = { endpoints: [endpoint], session: 'read-write', password: 'x', authority } as const;
      const client = new pg.Client({ connectionString: driverUrl(driver, target) }).on('error', () => undefined);
      await client.connect();
      await client.end();
      return logins;
    };
    const own = await issued({ names: ['127.0.0.1'] });
    expect(await logIn(own, own)).toEqual(['tls']);
    await expect(logIn(await issued(), own)).rejects.toThrow('unable to verify');
    await expect(logIn(await issued({ names: ['localhost'], signer: own }), own)).rejects.toThrow('does not match');
  });
});
