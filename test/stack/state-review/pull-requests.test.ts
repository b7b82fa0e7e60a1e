/** What the reviewer of a pull request reads. */
import { describe, expect, it } from 'vitest';
import { reviewsMarkdown, reviewText } from '../../../scripts/plan/markdown.js';
import { exitStatusOf } from '../../../scripts/plan/review.js';
import { example } from '../../support/declared-roles.js';
import { planBetween } from '../plan-between.js';
import { fromState, openProject } from './reviews.js';

interface Planned {
  readonly address: string;
  readonly change: { readonly after: { readonly triggers_replace: object } };
}

const { declare } = openProject();
const planOf = (before: object, after: object) => planBetween(declare(before), declare(after));
const shop = (web: object) => ({ roles: { shop: {}, web }, databases: { shop: { owner: 'shop' } } });
const writer = shop({ readWrite: ['shop'] });
const workMem = (value: string) => ({ postgresSettings: { work_mem: value } });
const unfolded = (text: string) => text.replaceAll(/(?<=<\/summary>)[^]*?<\/details>/g, '').trimEnd();

/** @param hooks their names, as a pattern */
function altered(plan: string, hooks: string, alter: (planned: Planned) => object): string {
  const whole = JSON.parse(plan) as { resource_changes: Planned[] };
  const isChosen = ({ address }: Planned) => new RegExp(`^terraform_data.pgraft-(${hooks})$`).test(address);
  const changes = whole.resource_changes.map((one) => (isChosen(one) ? { ...one, ...alter(one) } : one));
  return JSON.stringify({ ...whole, resource_changes: changes });
}

describe('a harmless edit', () => {
  it('is Unchecked, has its values at the top, and folds the rest', async () => {
    const review = await fromState(planOf({ ...writer, ...workMem('4MB') }, { ...writer, ...workMem('8MB') }));
    expect(unfolded(reviewsMarkdown([review])).split('\n')).toEqual([
      '<!-- pgraft-plan: pgraft -->',
      '',
      '## Plan for cluster `pgraft`',
      '',
      '**Unchecked**: has the servers reload work_mem; all data is kept, and no write has to wait.',
      '- **Edit**: `postgresSettings.work_mem` `4MB` → `8MB`',
      '',
      '<details><summary>Quorum, steps and servers</summary>',
      '',
      '<details><summary>Not checked: this review has asked no machine. The deploy makes the full one</summary>',
    ]);
    expect(review).toMatchObject({ level: 'careful', outcome: 'unknown', cares: [] });
    expect(exitStatusOf(review.level)).toBe(2);
  });

  it('may add a role that reads, beside TLS, poolers, backups and logical replication', async () => {
    const base = { tls: true, requireTls: true, logicalReplication: true, pooler: true, backup: true, ...example };
    const roles = { ...example.roles, auditor: { readOnly: ['shop'] } };
    const review = await fromState(planOf(base, { ...base, roles, ...workMem('9MB') }));
    expect(reviewText(review)).toMatch(/\*\*Unchecked\*\*.*\n.*work_mem` `unset` → `9MB`.*`roles\.auditor`/);
  });

  it('keeps a value with backticks inside its code span', async () => {
    const review = await fromState(planOf({}, { postgresSettings: { 'app.note': 'a `` <b> c' } }));
    expect(reviewText(review)).toContain('`unset` → ```a `` <b> c```');
  });

  it('does not take a trigger that only the apply knows for a removed one', async () => {
    const restoreFrom = { to: 'latest' };
    const plan = altered(planOf({ restoreFrom }, { restoreFrom, nodes: 5 }), 'join', ({ change }) => ({
      change: {
        ...change,
        after: { ...change.after, triggers_replace: { ...change.after.triggers_replace, volumes: undefined } },
        after_unknown: { triggers_replace: { volumes: true } },
      },
    }));
    expect((await fromState(plan)).edits).toEqual([{ setting: 'nodes', from: '3', to: '5' }]);
  });
});

it.each([
  [{}, '`roles.web.readWrite` `["shop"]` → `unset`', 'web may no longer read shop and web may no longer write shop'],
  [{ readWrite: ['shop'], login: false }, '`roles.web.login` `unset` → `false`', 'changes role web to NOLOGIN'],
])('an edit of a role to %j is Careful, and says who loses what', async (web, edit, loss) => {
  const [, , verdict, edits, risks] = reviewText(await fromState(planOf(writer, shop(web)))).split('\n');
  expect(verdict).toMatch(/^\*\*Careful\*\*: makes 2 changes to roles/);
  expect(edits).toContain(edit);
  expect(risks).toContain(loss);
});

describe('a name in dropDatabases', () => {
  const dropping = { dropDatabases: ['crm'] };
  const later = planOf(dropping, { ...dropping, ...workMem('8MB') });

  it('is Dangerous when it is new, also if no line declares that database any more', async () => {
    expect((await fromState(planOf({}, dropping))).level).toBe('dangerous');
  });

  it('does not make a later edit Dangerous', async () => {
    expect(await fromState(later)).toMatchObject({
      ...{ level: 'careful', dangers: [], cares: [] },
      remarks: [expect.stringContaining('crm: remove that from the list')],
    });
  });

  it('stays Dangerous if the deploy that was to drop it has failed', async () => {
    const plan = altered(later, 'catalog', () => ({ action_reason: 'replace_because_tainted' }));
    expect((await fromState(plan)).level).toBe('dangerous');
  });

  it('is refused by protectData', async () => {
    const plan = planOf(
      { protectData: true, databases: { crm: { owner: 'app' } } },
      { protectData: true, ...dropping },
    );
    expect(await fromState(plan)).toMatchObject({ level: 'dangerous', outcome: 'refused' });
  });
});

it('does not call an edit harmless if the state lacks the deployed declaration', async () => {
  const plan = altered(planOf(writer, shop({})), 'catalog|protect|version', ({ change }) => ({
    change: { ...change, actions: ['create'], before: null },
  }));
  const review = await fromState(plan);
  expect(review.edits).toEqual([]);
  expect(reviewText(review)).toMatch(/\*\*Careful\*\*.*\n.*lacks the deployed roles, databases, .*protectData/);
});

it('shows no secret among the values', async () => {
  const secrets = (word: string) => ({
    'app.api_key': word,
    'app.jwt_key': word,
    'app.pem': `-----BEGIN PRIVATE KEY----- ${word}`,
    'app.age': `AGE-SECRET-KEY-1${word}`,
    'app.link': `host=db password="a ${word}"`,
    'app.copy': `AWS_SECRET_ACCESS_KEY=${word} aws s3 cp https://u:${word}@store`,
  });
  const props = (word: string, role: string) => {
    const settings = secrets(word);
    return { postgresSettings: settings, roles: { web: { settings }, [role]: { settings } } };
  };
  const review = await fromState(planOf(props('hunter2', 'old'), props('hunter3', 'new')));
  expect(review.edits).toHaveLength(14);
  expect(JSON.stringify(review) + reviewText(review)).not.toContain('hunter');
});
