/** The damage comes from the faults themselves, on servers of the release that has them. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { releasedImage } from '../../support/released-image.js';
import { readAbandonedCommit } from '../abandoned-commit.js';
import { application, FaultCluster } from '../fault-cluster.js';
import { saveLogsOfFailed } from '../saved-logs.js';
import { leaveUnloggedFile } from '../unlogged-file.js';
import { whole } from '../verify.js';
import { openCheckout, runVerify } from './run-verify.js';

const deadline = 120_000;

describe('npm run verify, on servers of 7b03924, names', () => {
  let image: string;
  let cluster: FaultCluster;
  let formed: FaultCluster | undefined;

  const form = async (servers: number) => {
    // not after each test, which would come before the logs are saved
    formed?.remove();
    cluster = formed = await FaultCluster.form(servers, { image, settings: 'autovacuum = off' });
    await whole(cluster, deadline);
  };
  const expectFinding = async (server: string, relation: string) => {
    await whole(cluster, deadline);
    const scripts = openCheckout(cluster);
    try {
      const { status, findings } = await runVerify(scripts);
      expect(findings).toContainEqual(expect.objectContaining({ server, relation }));
      expect(status).toBe(1);
    } finally {
      scripts.close();
    }
  };

  beforeAll(async () => {
    image = await releasedImage('7b03924');
  }, 20 * 60_000);
  saveLogsOfFailed('released', () => cluster);
  afterAll(() => {
    cluster.remove();
  });

  it('a standby that was rewound after it had read an abandoned commit', async () => {
    await form(5);
    await expectFinding(await readAbandonedCommit(cluster.names), 'public.undeleted');
  });

  it("a former primary whose file has got the number of its successor's table", async () => {
    await form(3);
    const former = await leaveUnloggedFile(cluster);
    expect(await former.query('SELECT id FROM single LIMIT 2', [], application)).toHaveLength(2);
    await expectFinding(former.container, 'public.single');
  });
});
