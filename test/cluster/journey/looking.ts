/** The step of the commands that only read. */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { programVersion } from '../../../base/version.mjs';
import type { TargetGroup } from '../../../scripts/status/prometheus-targets.js';
import { outcomeOf } from '../../support/declared-roles.js';
import type { Step } from './step.js';

const whoWhere = "select current_user || ' ' || pg_is_in_recovery()";

export const looking: Step = {
  title: 'status, diagnose, url, psql, logs, targets and dump show the cluster',
  commands: ['status', 'diagnose', 'url', 'psql', 'logs', 'targets', 'dump'],
  needs: 'serving',
  async take(team) {
    const [primary, servers] = [await team.primary(), await team.servers()];
    expect(JSON.parse(await team.must('status', '--json'))).toMatchObject({
      healthy: true,
      version: { cluster: programVersion() },
      nodes: servers.map((container) => ({ container, postgres: { inRecovery: container !== primary } })),
      logicalSlots: { lost: [], slots: [{ survives: true }] },
    });

    expect(await team.must('diagnose')).toContain(`No findings on ${servers.length} servers`);

    // as printed, with the CA in this folder
    expect(await outcomeOf(await team.must('url', '--session'), whoWhere)).toBe('app false');
    expect(await outcomeOf(await team.must('url', '--pooler', '--read-only'), whoWhere)).toBe('app true');

    const logged = `do $$ begin raise log 'marked %', 6 * 7; end $$; ${whoWhere}`;
    expect(await team.must('psql', '--', '-XAtqc', logged)).toBe('postgres false');
    expect(await team.must('logs', primary, '--tail', '200')).toContain('marked 42');

    const file = join(team.sites.app.directory, 'shop.sql');
    await team.must('dump', '--database', 'shop', '--file', file);
    expect(readFileSync(file, 'utf8')).toMatch(/^create database "shop" [^]*^COPY public\./m);
    rmSync(file);

    const groups = JSON.parse(await team.must('targets')) as TargetGroup[];
    expect(groups.map(({ labels }) => labels['instance'])).toEqual(servers);
    for (const target of groups.flatMap(({ targets }) => targets))
      expect(await (await fetch(`http://${target}/metrics`)).text()).toMatch(/^pgraft_/m);
  },
};
