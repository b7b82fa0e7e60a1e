import { describe, expect, it } from 'vitest';
import { readUnloggedRelations, type UnloggedRelation } from '../../../../scripts/access/unlogged-relations.js';
import { UserError } from '../../../../scripts/lib/errors.js';
import { changesOf } from '../../../../scripts/plan/changes.js';
import { fromStateAlone } from '../../../../scripts/plan/limits.js';
import { reviewText } from '../../../../scripts/plan/markdown.js';
import { review, type Review } from '../../../../scripts/plan/review.js';
import { withRestarts, type ReviewInput } from '../../../../scripts/plan/situation.js';
import { readPlan } from '../../../../scripts/plan/terraform-plan.js';
import { failed, healthyView } from '../fakes.js';
import { deployed, planOf, type World } from './worlds.js';

const table = (name: string, database = 'app'): UnloggedRelation => ({ database, name, kind: 'table' });
const basket = table('public.basket');
const having = (...found: UnloggedRelation[]) => ({ unlogged: { found, problems: [] } });

const planned = (after: Partial<World>, before: Partial<World> = {}) =>
  changesOf('pgraft', readPlan(planOf({ ...deployed, ...before }, { ...deployed, ...before, ...after })));
const roll = planned({ image: 'postgres-pgraft:17-ffffffffffff' });
const reload = planned({ postgresSettings: { work_mem: '9MB' } });
const restartOf = (container: string) => withRestarts(reload, [{ container, settings: ['cron.timezone'] }]);
const preferring = (id: number) => ({
  changes: planned({ placement: { preferredPrimary: `${id}` } }, { placement: { preferredPrimary: '2' } }),
  preferred: [id],
});

/** Server 1 leads, and has one unlogged table. */
function reviewed(more: Partial<ReviewInput>): Review {
  const { changes = roll } = more;
  return review({
    prefix: 'pgraft',
    shrinkBelowMajority: false,
    firstUnfinished: false,
    changes,
    situation: { kind: 'live', view: healthyView(changes.deployed.length) },
    others: [],
    obstacles: [],
    remarks: [],
    ...having(basket),
    ...more,
  });
}

describe('the review of a cluster with an unlogged table', () => {
  const shrink = planned({ nodes: 3 }, { nodes: 4 });
  const withoutFirst = shrink.nodes.map((node) => ({ ...node, id: 5 - node.id }));

  it.each<[string, Partial<ReviewInput>]>([
    ['a roll', {}],
    ['a roll of the only server', { changes: planned({ postgresSettings: { shared_buffers: '1GB' } }, { nodes: 1 }) }],
    ['a lowered limit', { changes: planned({ postgresSettings: { max_connections: '50' } }) }],
    ["a restart for a library's setting", { changes: restartOf('pgraft-primary') }],
    ['another preferred primary', preferring(3)],
    ["the removal of the primary's server", { changes: { ...shrink, nodes: withoutFirst } }],
    ['an upgrade whose servers have the new image already', { changes: reload, upgrade: {} }],
  ])('names it, and is Careful, for %s', (_, more) => {
    const made = reviewed(more);
    expect(made).toMatchObject({ level: 'careful', unlogged: [basket] });
    expect(made.verdict).toContain('; 1 unlogged table is emptied; ');
    expect(made.data.sentence).toContain('But 1 unlogged table is emptied.');
    expect(made.cares.join()).toContain('empties the unlogged table public.basket in database app.');
    expect(reviewText(made)).not.toMatch(/all data is kept|keep all of it\.(?! Unlogged)/);
  });

  it.each<[string, Partial<ReviewInput>]>([
    ['a reload', { changes: reload }],
    ['a growth', { changes: planned({ nodes: 5 }) }],
    ["a standby's restart", { changes: restartOf('pgraft-replica1') }],
    ['a preference for the server that leads', preferring(1)],
    ['a roll after the table was made logged', having()],
  ])('is Safe for %s', (_, more) => {
    const made = reviewed(more);
    expect(made.level).toBe('safe');
    expect(made.verdict).toContain('all data is kept');
    expect(JSON.stringify(made)).not.toContain('unlogged');
  });

  it('reckons with the switchover that only the commands of a standalone cluster make', () => {
    const changes = { ...reload, hooks: { ...reload.hooks, prefers: false } };
    expect(reviewed({ changes, preferred: [2] }).verdict).toContain('1 unlogged table may be emptied');
  });

  it('names an unlogged sequence, which would repeat its values', () => {
    const made = reviewed(having(basket, { database: 'shop', name: 'public.ticket', kind: 'sequence' }));
    expect(made.verdict).toContain('1 unlogged table is emptied and 1 unlogged sequence is set back');
    expect(made.cares[1]).toContain('sets back the unlogged sequence public.ticket in database shop.');
  });

  it('names twenty of many, and keeps all for programs', () => {
    const made = reviewed(having(...Array.from({ length: 5000 }, (_, index) => table(`public.t${index}`))));
    expect(made.verdict).toContain('5000 unlogged tables are emptied');
    expect(made.cares).toEqual([expect.stringContaining('public.t19 in database app and 4980 more.')]);
    expect(made.unlogged).toHaveLength(5000);
  });

  it('lets no name pass for markup, or begin a line', () => {
    const text = reviewText(reviewed(having(table('public."x\n**Safe**"', '@team'))));
    expect(text).toContain('in database `@team.`');
    expect(text).not.toMatch(/^\*\*Safe/m);
  });
});

describe('the review that cannot know the unlogged tables', () => {
  const stateOnly = (changes: ReviewInput['changes']) => {
    const situation = { kind: 'unknown', problem: 'no machine is asked', withoutDocker: true } as const;
    const input = { prefix: 'pgraft', shrinkBelowMajority: false, firstUnfinished: false, stateOnly: true };
    const made = review({ ...input, changes, situation, others: [], obstacles: [], remarks: [] });
    return fromStateAlone(made, { ...changes.edits, lacking: [] });
  };

  it.each([
    ['a roll', roll],
    ['the removal of a server that may lead', planned({ nodes: 3 }, { nodes: 5 })],
    ["a library's setting, which may need a restart", planned({ postgresSettings: { 'cron.timezone': 'UTC' } })],
  ])('says so from the state alone, for %s', (_, changes) => {
    const made = stateOnly(changes);
    expect(made.verdict).toContain('it is not known whether there are unlogged tables');
    expect(made.unknown.join()).toMatch(/Which unlogged tables there are.*the primary was not asked/);
    expect(reviewText(made)).not.toMatch(/all data is kept|keep all of it\.(?! Unlogged)/);
  });

  it('stays Unchecked for a roll, and need not know them for a reload', () => {
    expect(reviewText(stateOnly(roll))).toContain('**Unchecked**');
    expect(stateOnly(reload).verdict).toContain('all data is kept');
  });

  it.each([
    [[], 'it is not known whether there are unlogged tables'],
    [[basket], 'at least 1 unlogged table is emptied'],
  ])('is Careful if a database cannot be asked, beside %j', (found, clause) => {
    const made = reviewed({ unlogged: { found, problems: ['database old allows no connections'] } });
    expect(made).toMatchObject({ level: 'careful', outcome: 'succeeds' });
    expect(made.verdict).toContain(clause);
    expect(made.unknown).toEqual([expect.stringContaining(': database old allows no connections.')]);
  });

  it.each([
    ['it did not answer in 60 s', async () => Promise.resolve({ ...failed(''), timedOut: true as const })],
    ['Docker does not answer', async () => Promise.reject(new UserError('Docker does not answer'))],
  ])('does not take silence for their absence: %s', async (problem, exec) => {
    const { problems } = await readUnloggedRelations({ exec }, 'pgraft-primary');
    expect(problems).toEqual([expect.stringContaining(problem)]);
  });
});
