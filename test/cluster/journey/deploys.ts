/** The steps that review and deploy. */
import { expect } from 'vitest';
import { programVersion } from '../../../base/version.mjs';
import { expectRightsOfExample, outcomeOf } from '../../support/declared-roles.js';
import { awaitUnlocked, objectsWith } from '../../support/docker-objects.js';
import { ensureImage } from '../../support/image.js';
import { major } from '../../support/postgres-version.js';
import { lastRelease } from '../../support/releases.js';
import { dockerLines } from '../../support/shell.js';
import { reviewerLogin } from '../../support/state-backend.js';
import { deployRelease } from './stages.js';
import type { Stage, Step } from './step.js';
import { catalog } from './team.js';

const version = 'select pgraft_get_cluster_version()';
const certificate = "select pg_read_file(current_setting('ssl_cert_file'))";

export const firstDeploy: Step = {
  title: `deploys ${lastRelease.version} with TLS, poolers, backups, roles and a slot`,
  commands: ['deploy'],
  needs: 'nothing',
  leaves: 'released',
  async take(team) {
    await deployRelease(team);
    expect(await team.askEach(version)).toEqual(Array(3).fill(lastRelease.version));
  },
};

export const upgrade: Step = {
  title: 'upgrades to this version, and its clients need no change',
  commands: ['deploy', 'plan'],
  needs: 'released',
  leaves: 'serving',
  async take(team) {
    const { clients } = team;
    const certificates = await team.askEach(certificate);
    await team.sql('create unlogged table public.basket as select 1');
    const review = await team.must('deploy');
    expect(review).toMatch(/\*\*Careful\*\*.*1 unlogged table is emptied[^]*the unlogged table public\.basket in/);
    expect(await team.sql('select count(*) from public.basket')).toBe('0');
    await team.sql('drop table public.basket');
    const servers = await team.servers();
    const images = await dockerLines('inspect', '--format', '{{.Config.Image}}', ...servers);
    expect(images).toEqual(servers.map(ensureImage));
    expect(await team.askEach(version)).toEqual(servers.map(programVersion));
    expect(await team.askEach(certificate)).toEqual(certificates);
    expect(await outcomeOf({ ...clients.login('shop'), ssl: false }, 'select 1')).toMatch(/encryption|SSL|TLS/);
    await expectRightsOfExample(
      async (role, database, text) => outcomeOf({ ...clients.login(role), database }, text),
      'later',
    );
    expect(await team.must('plan')).toContain('**No change**');
  },
};

export const edit: Step = {
  title: 'reviews and deploys a setting and a role, without a restart',
  commands: ['deploy'],
  needs: 'serving',
  async take(team) {
    const starts = await team.starts();
    const roles = { ...catalog.roles, auditor: { readOnly: ['shop'] } };
    team.edit('east', { postgresSettings: { work_mem: '9MB' }, roles });
    const review = await team.type(2, ['plan', '--state-only'], { env: reviewerLogin });
    expect(review.stdout).toMatch(/\*\*Unchecked\*\*.*\n.*work_mem` `unset` → `9MB`.*`roles\.auditor`/);
    expect(await team.askEach('show work_mem')).not.toContain('9MB');

    expect(await team.must('deploy')).toMatch(/\*\*Safe\*\*[^]*will perform the following actions/);
    expect(await team.askEach('show work_mem')).toEqual(['9MB', '9MB', '9MB']);
    await team.clients.learnPassword('auditor');
    const auditor = team.clients.login('auditor');
    expect(await outcomeOf(auditor, 'select count(*) > 0 from orders')).toBe('true');
    expect(await outcomeOf(auditor, 'delete from orders')).toContain('permission denied');
    expect(await team.starts()).toBe(starts);
  },
};

export const refusals: Step = {
  title: 'is refused a deploy that would lose the slot, and one that drops a database',
  commands: [],
  needs: 'serving',
  async take(team) {
    const starts = await team.starts();
    await team.propose({ logicalReplication: false }, async () => {
      expect((await team.type(1, ['deploy'])).output).toMatch(/audit[^]*would refuse this deploy/);
      // plain Terraform has no review, so the hooks must refuse
      const { status, output } = await team.sites.app.deploy();
      expect(output).toMatch(/no server was changed[^]*audit/);
      expect(status).toBe(1);
    });
    await team.propose({ roles: { shop: {} }, databases: {}, dropDatabases: ['shop'] }, async () => {
      expect((await team.type(3, ['deploy'])).stdout).toContain('**Dangerous**');
    });
    // the refused plain deploy has taken hooks out of the state, and a review from such a state is Careful
    await team.must('deploy');
    expect(await team.starts()).toBe(starts);
  },
};

export const minorRelease: Step = {
  title: 'update-postgres names the release that the code should ask for',
  commands: ['update-postgres'],
  needs: 'serving',
  async take(team) {
    // no image has been built for this one, so any release is newer
    await team.propose({ postgresRelease: `${major}.1` }, async () => {
      // the store's wrapper of docker keeps containers from Debian's packages
      const { stdout } = await team.type(0, ['update-postgres'], { env: { PATH: process.env['PATH'] } });
      expect(stdout).toMatch(/PostgreSQL (\d+\.\d+-\S+) is available\. Set the prop postgresRelease to '\1'/);
    });
  },
};

export const teardownAt = (needs: Stage): Step => ({
  title: 'cdktf destroy leaves nothing of any site',
  commands: [],
  needs,
  leaves: 'nothing',
  async take({ sites, clients }) {
    await clients.end();
    const destroy = async () => sites.app.cdktf('destroy', '--auto-approve');
    const { status, output } = await sites.store.until(sites.prefix('east'), async () =>
      sites.store.until(sites.prefix('west'), destroy),
    );
    expect(status, output).toBe(0);
    await awaitUnlocked(sites.app.prefix);
    expect(await objectsWith(`name=${sites.app.prefix}`)).toEqual([]);
  },
});
