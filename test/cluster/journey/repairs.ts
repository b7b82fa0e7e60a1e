/** The steps that break servers, and repair them. */
import { expect } from 'vitest';
import { fill } from '../../faults/verification/tamper.js';
import { emptyVolumeOf } from '../../support/docker-objects.js';
import { eventually } from '../../support/eventually.js';
import { docker } from '../../support/shell.js';
import type { Step } from './step.js';

const deadline = 120_000;

/** They stay stopped. */
async function loseDisks(servers: readonly string[]): Promise<void> {
  await docker('kill', ...servers);
  for (const server of servers) await emptyVolumeOf(server);
}

export const start: Step = {
  title: 'the primary dies with its disk, and start brings that server back',
  commands: ['start'],
  needs: 'serving',
  async take(team) {
    const lost = await team.primary();
    await loseDisks([lost]);
    await eventually('another primary', async () => team.primary().catch(() => undefined), Boolean, deadline);
    expect((await team.type(1, ['status'])).stdout).toContain('Cluster is not healthy: 2 of 3 servers up');
    expect(await team.must('start')).toContain('Cluster is healthy: 3 of 3 servers up');
  },
};

export const reinit: Step = {
  title: 'verify finds a damaged page, and reinit repairs that standby',
  commands: ['verify', 'reinit'],
  needs: 'serving',
  async take(team) {
    const [damaged = ''] = await team.standbys();
    // frozen and written, so that no WAL and no checkpoint replaces the page
    for (const text of ['create table ledger as select generate_series(1, 1000)', 'vacuum freeze ledger', 'checkpoint'])
      await team.sql(text);
    await team.awaitReplay();
    expect(await team.sites.ask(damaged, 'checkpoint')).toBe('CHECKPOINT');
    const path = await team.sql("select current_setting('data_directory') || '/' || pg_relation_filepath('ledger')");
    await docker('exec', damaged, 'sh', '-c', fill(8_000, 16)(path));

    const { stdout } = await team.type(1, ['verify']);
    expect(stdout).toContain('ledger');
    const advised = /npx --no-install pgraft-cluster reinit ([\w-]+)/.exec(stdout)?.[1] ?? stdout;
    expect(damaged).toContain(advised);
    await team.must('reinit', advised);
    await team.must('verify');
  },
};

export const recover: Step = {
  title: 'both standbys lose their disks, and recover goes on from the primary',
  commands: ['recover'],
  needs: 'serving',
  async take(team) {
    const [survivor, lost] = [await team.primary(), await team.standbys()];
    await loseDisks(lost);
    await docker('start', ...lost);
    const { app } = team.sites;
    const advice = async () => (await app.command(['recover'], team.sites.prefix('east'))).output;
    const advisedIn = (text: string) => /npx --no-install pgraft-cluster recover ([\w-]+)/.exec(text)?.[1];
    const advised = advisedIn(
      await eventually('the advice', advice, (text) => advisedIn(text) !== undefined, deadline),
    );
    expect(survivor).toContain(advised);
    await team.must('recover', survivor);
    expect(await team.primary()).toBe(survivor);
    // a recovery gives up every slot, and the cluster is not healthy until somebody has taken note of that
    expect((await team.type(1, ['status'])).stdout).toContain('audit');
    await team.must('psql', '--', '-c', "delete from pgraft_lost_slots where slot_name = 'audit'");
    await team.clients.createSlot();
    // the new archive has none yet
    await team.must('backup');
  },
};
