/** Safe means that the deploy succeeds and weakens nothing. */
import { describe, expect, it } from 'vitest';
import { changesOf, type SentSettings } from '../../../../scripts/plan/changes.js';
import { reviewText } from '../../../../scripts/plan/markdown.js';
import { review, type Review } from '../../../../scripts/plan/review.js';
import { withHolders, withRestarts, type ReviewInput } from '../../../../scripts/plan/situation.js';
import { readPlan } from '../../../../scripts/plan/terraform-plan.js';
import { healthyView } from '../fakes.js';
import { deployed, planOf, type World } from './worlds.js';

const backup = { schedule: '02:00,14:00', days: 14, waiting: 3072, recipients: ['age1a'] };
const s3 = { bucket: 'backups', endpoint: 'store.example.org', region: 'r', path: '/' };
const set = (postgresSettings: World['postgresSettings']) => ({ postgresSettings });

function planned(before: Partial<World>, after: Partial<World>) {
  return changesOf('pgraft', readPlan(planOf({ ...deployed, ...before }, { ...deployed, ...after })));
}

function judged(changes: ReviewInput['changes'], more: Partial<ReviewInput> = {}): Review {
  return review({
    ...{ prefix: 'pgraft', firstUnfinished: false, shrinkBelowMajority: false, others: [], obstacles: [], remarks: [] },
    changes,
    situation: { kind: 'live', view: healthyView(changes.deployed.length) },
    ...more,
  });
}

describe('limits that are raised and lowered at once', () => {
  it.each([
    [1, 1, false],
    [1, 3, false],
    [2, 1, true],
    [2, 2, true],
  ])('from %i to %i servers are refused: %s', (before, after, isRefused) => {
    const tuned = set({ max_connections: '200', max_worker_processes: '8' });
    const { outcome } = judged(planned({ nodes: before }, { nodes: after, ...tuned }));
    expect(outcome).toBe(isRefused ? 'refused' : 'succeeds');
  });

  it('are not refused for a container that an interrupted deploy has added', () => {
    const changes = planned({ nodes: 1 }, { nodes: 2, ...set({ max_connections: '200', max_worker_processes: '8' }) });
    const nodes = changes.nodes.map((node) => (node.action === 'added' ? { ...node, action: 'none' as const } : node));
    expect(judged({ ...changes, nodes }).outcome).not.toBe('refused');
  });
});

describe('an address beyond loopback', () => {
  const caresOf = (address: string, from: string | undefined, to: string) => {
    const on = (ip?: string) => (ip === undefined ? undefined : { ports: [{ internal: 5432, external: 6432, ip }] });
    const plan = readPlan(planOf(deployed, deployed));
    const action = from === undefined ? 'create' : 'replace';
    const change = { address, action, before: on(from), after: on(to), unknown: {}, reason: undefined } as const;
    const resources = new Map([...plan.resources, [address, change]]);
    return judged(changesOf('pgraft', { ...plan, resources })).cares.filter((care) => care.includes('firewall'));
  };

  it.each([
    ['docker_container.rw', 'The poolers are published on 0.0.0.0'],
    ['docker_container.rw-2', 'The poolers are published on 0.0.0.0'],
    ['docker_container.exporter-1', 'The exporter is published on 0.0.0.0'],
  ])('is Careful when %s gets it, although no server changes', (address, said) => {
    for (const from of ['127.0.0.1', undefined])
      expect(caresOf(address, from, '0.0.0.0')).toEqual([expect.stringContaining(said)]);
    for (const to of ['127.0.0.1', '0.0.0.0']) expect(caresOf(address, '0.0.0.0', to)).toEqual([]);
  });
});

describe('the addresses of clients', () => {
  it("are the same in a checkout that has the CA's certificate at another path", () => {
    const url = (port: number, folder: string) =>
      `postgresql://app@127.0.0.1:${port}/app?sslmode=verify-full&sslrootcert=${folder}/.pgraft/pgraft/ca.crt`;
    const addressesWith = (after: string) => {
      const read_write = { actions: ['update'], before: url(5432, '/laptop'), after, after_unknown: false };
      const plan = { ...(JSON.parse(planOf(deployed, deployed)) as object), output_changes: { read_write } };
      return changesOf('pgraft', readPlan(JSON.stringify(plan))).addresses;
    };
    expect(addressesWith(url(5432, '/runner'))).toBeUndefined();
    expect(addressesWith(url(5532, '/runner'))?.to).toBe(url(5532, '/runner'));
  });
});

describe('a change that weakens the cluster', () => {
  const rows: readonly [before: Partial<World>, after: Partial<World>, said: string][] = [
    [{ backup }, {}, 'backup goes from on (made at 02:00, 14:00 UTC, kept for 14 days) to off'],
    [{ backup }, { backup: { ...backup, days: 1 } }, 'backup.days goes from 14 to 1'],
    [{ backup }, { backup: { ...backup, schedule: 'never' } }, 'backup.schedule goes from 02:00,14:00 to never'],
    [{ backup }, { backup: { ...backup, schedule: '03:00' } }, 'backup.schedule goes from 02:00,14:00 to 03:00'],
    [{ backup }, { backup: { ...backup, waiting: 64 } }, 'backup.waiting goes from 3072 MiB to 64 MiB'],
    [{ backup }, { backup, ...set({ archive_timeout: '1h' }) }, 'archive_timeout goes from 1min to 1h'],
    [{ backup }, { backup, ...set({ archive_timeout: '0' }) }, 'archive_timeout goes from 1min to 0'],
    [{ protectData: true }, {}, 'protectData goes from true to false'],
    [set({ archive_command: 'cp %p /a' }), {}, 'archive_command goes from cp %p /a to unset'],
    [{}, set({ zero_damaged_pages: 'true' }), 'zero_damaged_pages goes from unset to true'],
    [{}, set({ autovacuum: 'false' }), 'autovacuum goes from unset to false'],
    [set({ ssl: 'on' }), {}, 'ssl goes from on to unset'],
  ];

  it.each(rows)('is Careful, with both values: %j to %j', (before, after, said) => {
    expect(judged(planned(before, after))).toMatchObject({ level: 'careful', cares: [expect.stringContaining(said)] });
  });

  // backups that are turned on have a new recipient, or a key without a durable copy
  it.each(rows.slice(1))('is Safe the other way round: to %j from %j', (after, before) => {
    expect(judged(planned(before, after))).toMatchObject({ level: 'safe', outcome: 'succeeds' });
  });

  it('is any change of the store', () => {
    const { cares } = judged(planned({ backup }, { backup: { ...backup, s3 } }));
    expect(cares).toEqual([expect.stringContaining('from a volume of this machine to backups at store.example.org')]);
  });

  it('is named in the verdict', () => {
    expect(judged(planned({ backup }, {})).verdict).toMatch(/^turns backups off;/);
  });

  it('is not claimed of a protection that the state has forgotten, unless the engines show it', () => {
    const world = { ...deployed, protectData: true };
    const changes = changesOf('pgraft', readPlan(planOf(world, world, { gone: ['terraform_data.protect'] })));
    expect(judged(withHolders(changes, undefined)).verdict).not.toContain('protectData');
    expect(judged(withHolders(changes, [])).verdict).toContain('turns protectData on');
  });

  it('is seen by the holders where the state has forgotten the protection', () => {
    const changes = withHolders(planned({}, set({ work_mem: '8MB' })), ['pgraft-primary-data']);
    expect(judged(changes).cares).toEqual([expect.stringContaining('protectData goes from true to false')]);
  });
});

describe('after a failed deploy, which has taken the Join hook out of the state,', () => {
  const sent = { reloadable: "archive_timeout = '1min'", backup };
  const next = (after: Partial<World>, running?: SentSettings) => {
    const plan = planOf({ ...deployed, backup }, { ...deployed, ...after }, { gone: ['terraform_data.join'] });
    return judged(changesOf('pgraft', readPlan(plan), running));
  };

  it('the old code changes no backup setting', () => {
    expect(next({ backup }, sent)).toMatchObject({ level: 'safe', backups: null, reloads: [] });
    expect(next({ backup }, sent).verdict).toContain('resumes an unfinished deploy');
  });

  it('less backup is still seen', () => {
    expect(next({ backup: { ...backup, days: 1 } }, sent).cares).toEqual([expect.stringContaining('from 14 to 1')]);
  });

  it('nothing is Safe if no server tells what it has', () => {
    expect(next({})).toMatchObject({ level: 'careful', backups: null });
  });
});

describe('what the rules of the hooks find', () => {
  const changes = planned({}, set({ work_mem: '8MB' }));

  it('is a refusal, without the secrets in it', () => {
    const found = judged(changes, { refusals: ["app.api_key = 'k3y': invalid"] });
    expect(found).toMatchObject({ level: 'careful', outcome: 'refused' });
    expect(found.verdict).toContain('the deploy refuses it');
    expect(JSON.stringify(found)).not.toContain('k3y');
  });

  it('is a refusal where only the backup settings change', () => {
    const found = judged(planned({ backup }, { backup: { ...backup, days: 1 } }), { refusals: ['no'] });
    expect(found.outcome).toBe('refused');
  });

  it.each([
    ['rw', 'delete', /stay as they are\. It still takes the poolers out of service\.$/],
    ['exporter', 'replace', /stay as they are\. It still takes the exporter out of service\.$/],
    ['rw', 'create', /stay as they are\.$/],
  ] as const)('does not stop what happens to %s: %s', (name, action, said) => {
    const plan = readPlan(planOf(deployed, { ...deployed, ...set({ work_mem: '8MB' }) }));
    const address = `docker_container.${name}`;
    const companion = { address, action, before: undefined, after: undefined, unknown: {}, reason: undefined };
    const resources = new Map([...plan.resources, [address, companion]]);
    expect(judged(changesOf('pgraft', { ...plan, resources }), { refusals: ['no'] }).verdict).toMatch(said);
  });

  it('is not Safe where something could not be checked', () => {
    const found = judged(changes, { unchecked: ['Whether the image builds.'] });
    expect(found).toMatchObject({ level: 'careful', outcome: 'unknown', unknown: ['Whether the image builds.'] });
  });

  it('may be a restart, which Terraform does not see', () => {
    const one = planned({ nodes: 1 }, { nodes: 1, ...set({ 'timescaledb.max_background_workers': '32' }) });
    const restart = { container: 'pgraft-primary', settings: ['timescaledb.max_background_workers'] };
    const found = judged(withRestarts(one, [restart]));
    expect(found).toMatchObject({
      level: 'careful',
      nodes: [{ action: 'restarted' }],
      procedure: { interrupts: true },
    });
    expect(reviewText(found)).toContain('restarts pgraft-primary');
  });
});

describe('a change that touches no container', () => {
  const withStandby = (status: string): Partial<ReviewInput> => {
    const view = healthyView(3);
    const nodes = view.nodes.map((node) => (node.id === 3 ? { ...node, docker: { ...node.docker, status } } : node));
    return { situation: { kind: 'live', view: { ...view, nodes } } };
  };

  it.each([
    [{}, { protectData: true }],
    [{ protectData: true }, {}],
    [{ backup }, { backup: { ...backup, days: 30 } }],
  ])('still needs every server: %j to %j', (before, after) => {
    const changes = planned(before, after);
    expect(judged(changes, withStandby('running')).outcome).toBe('succeeds');
    expect(judged(changes, withStandby('paused'))).toMatchObject({ level: 'careful', outcome: 'fails' });
    expect(judged(changes, withStandby('restarting')).cares.join(' ')).toContain('pgraft-replica2');
  });
});

it('a lowered limit does not promise that leadership stays', () => {
  const { procedure } = judged(planned({ nodes: 5 }, { nodes: 5, ...set({ max_connections: '50' }) }));
  expect(procedure.leadershipMoves).toBe('perhaps');
});

it('a lowered limit on released servers costs a switchover and a restart', () => {
  const view = healthyView(3);
  const nodes = view.nodes.map((node) => ({ ...node, raft: { ...node.raft, pauseLimit: null } }));
  const situation = { kind: 'live', view: { ...view, nodes } } as const;
  const { procedure } = judged(planned({}, set({ max_connections: '50' })), { situation });
  expect(procedure.writes).toContain('Writes wait twice');
  expect(procedure.leadershipMoves).toBe('yes');
});
