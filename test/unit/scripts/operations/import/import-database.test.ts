/** When the old database is reopened. The two sides are a model here; the suite `moving` has real ones. */
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { systemClock } from '../../../../../scripts/lib/clock.js';
import { InterruptedError, messageOf, UserError } from '../../../../../scripts/lib/errors.js';
import { lineReport } from '../../../../../scripts/lib/report.js';
import { parseAddress } from '../../../../../scripts/operations/import/address.js';
import { importDatabase } from '../../../../../scripts/operations/import/import-database.js';
import type { CommandTools } from '../../../../../scripts/operations/import/open-import.js';
import type { Form } from '../../../../../scripts/operations/import/progress.js';
import type { ImportRequest } from '../../../../../scripts/operations/import/types.js';

const { world, step } = vi.hoisted(() => {
  const world = {
    way: undefined as string | undefined,
    isClosed: false,
    hasCopy: false,
    isSubscribed: false,
    isPaused: false,
    isMoved: false,
    hasMark: false,
    /** Each runs before the step of that name, or after it if the name ends with a plus. */
    faults: new Map<string, () => void>(),
  };
  const step =
    <T>(name: string, effect: () => T = () => undefined as T) =>
    async () => {
      await Promise.resolve();
      world.faults.get(name)?.();
      const result = effect();
      world.faults.get(`${name}+`)?.();
      return result;
    };
  return { world, step };
});

const id = '0123456789abcdef';
const totals = { tables: 1, rows: 2, sequences: 3 };
const noNotes = () => ({ notes: [] });

vi.mock('../../../../../scripts/access/programs.js', () => ({ runSql: step('sql'), readRows: step('rows', () => []) }));
vi.mock('../../../../../scripts/operations/import/open-import.js', () => {
  type Work = (run: object) => Promise<unknown>;
  return {
    withImport: async (request: object, tools: object, work: Work) =>
      work({ ...request, ...tools, id, workspace: {}, primary: step('primary') }),
    withNewWorkspace: async (run: object, _: object, work: Work) => work(run),
  };
});
vi.mock('../../../../../scripts/operations/import/claim.js', () => ({
  claimImport: step('claim'),
  expectOtherDatabase: step('claim'),
}));
vi.mock('../../../../../scripts/operations/import/old-changes.js', () => ({
  readRecord: step('record', () => world.way && { id, way: world.way, reopen: world.isClosed ? ['open'] : [] }),
  changeOld: async ({ way }: ImportRequest) => step('change', () => (world.way = way))(),
  undoChanges: async (_: unknown, list: string) => step(list, () => (world.isClosed &&= list !== 'reopen'))(),
  removeRecord: step('remove', () => (world.way = undefined)),
}));
vi.mock('../../../../../scripts/operations/import/lock-out.js', () => ({
  lockOut: step('lock-out', () => (world.isClosed = true)),
  readOpenness: step('openness', () => ({ limit: world.isClosed ? 0 : -1 })),
  reopeningText: () => 'reopen it by hand',
}));
vi.mock('../../../../../scripts/operations/import/staging.js', () => ({
  createStaging: step('create', () => (world.hasCopy = true)),
  dropStaging: step('drop', () => (world.hasCopy = false)),
  readStagings: step('stagings', () => (world.hasCopy ? [{ id, isSubscribed: world.isSubscribed }] : [])),
}));
vi.mock('../../../../../scripts/operations/import/swap.js', () => ({
  pinPrimary: step('pin', () => step('same primary')),
  readDeclared: step('declared'),
  inheritanceSql: () => '',
  swap: step('swap', () => {
    commitSwap();
  }),
  readCommit: step('mark', () => (world.hasMark ? { oid: '1', totals } : undefined)),
}));
vi.mock('../../../../../scripts/operations/import/finish.js', () => ({
  FinishedError: class extends Error {},
  showNotes: () => undefined,
  finishImport: step('finish', () => Object.assign(world, { way: undefined, hasMark: false })),
}));
vi.mock('../../../../../scripts/operations/import/writers.js', () => ({ expectNoWriters: step('writers') }));
vi.mock('../../../../../scripts/operations/import/late-writes.js', () => ({
  watchWrites: step('watch', () => step('unwritten')),
}));
vi.mock('../../../../../scripts/operations/import/checks/check-import.js', () => ({
  checkImport: step('check', () => ({ notes: [], keyless: [] })),
}));
vi.mock('../../../../../scripts/operations/import/checks/empty.js', () => ({ expectEmpty: step('empty') }));
vi.mock('../../../../../scripts/operations/import/compare/compare-copy.js', () => ({
  CopyDiffersError: class extends Error {},
  compareCopy: step('compare'),
}));
vi.mock('../../../../../scripts/operations/import/load/copy.js', () => ({
  copyDatabase: step('copy'),
  copyRest: step('rest', () => noNotes()),
}));
vi.mock('../../../../../scripts/operations/import/load/finish.js', () => ({
  finishCopy: step('finish copy', () => noNotes()),
}));
vi.mock('../../../../../scripts/operations/import/subscription/check.js', () => ({
  checkSubscription: step('check', () => ({ problems: [], keyless: [] })),
}));
vi.mock('../../../../../scripts/operations/import/subscription/prepare.js', () => ({
  prepareSubscription: step('prepare'),
}));
vi.mock('../../../../../scripts/operations/import/subscription/subscribe.js', () => ({
  subscribe: step('subscribe', () => (world.isSubscribed = true)),
}));
vi.mock('../../../../../scripts/operations/import/subscription/follow.js', () => ({ catchUp: step('catch up') }));
vi.mock('../../../../../scripts/operations/import/subscription/schema.js', () => ({
  expectSameSchema: step('schema'),
}));
vi.mock('../../../../../scripts/operations/import/subscription/tables.js', () => ({
  readTables: step('tables', () => []),
}));
vi.mock('../../../../../scripts/operations/import/subscription/progress.js', () => ({
  expectIntact: () => undefined,
  readSlots: step('slots'),
  readSubscription: step('subscription'),
}));
vi.mock('../../../../../scripts/operations/import/subscription/control.js', () => ({
  subscriptionSql: () => '',
  freeze: step('freeze', () => (world.isPaused = true)),
  resume: step('resume', () => (world.isPaused = false)),
}));
vi.mock('../../../../../scripts/operations/import/primary.js', () => ({ primarySessions: () => step('primary') }));
vi.mock('../../../../../scripts/operations/import/subscription/end.js', () => ({
  endSubscription: step('end', () => Object.assign(world, { isSubscribed: false, isPaused: false })),
}));

function commitSwap(): void {
  if (world.hasCopy) Object.assign(world, { hasCopy: false, isMoved: true, hasMark: true });
}

const untouched = {
  way: undefined,
  isClosed: false,
  hasCopy: false,
  isSubscribed: false,
  isPaused: false,
  isMoved: false,
  hasMark: false,
};
const following = { ...untouched, way: 'subscription', hasCopy: true, isSubscribed: true };
const moved = { ...untouched, isClosed: true, isMoved: true };

beforeEach(() => {
  Object.assign(world, untouched).faults.clear();
});

function failAt(name: string, { error = new UserError(`${name} fails`), isLasting = false } = {}): void {
  world.faults.set(name, () => {
    if (!isLasting) world.faults.delete(name);
    throw error;
  });
}

async function outcomeOf(form: Form): Promise<string> {
  const way = form === 'dump' ? form : 'subscription';
  const request = {
    address: parseAddress('postgresql://old/shop'),
    database: 'shop',
    way,
    jobs: 1,
    asSuperuser: false,
  };
  const { signal } = new AbortController();
  const live = { prefix: 'east', clock: systemClock };
  const tools = { live, report: lineReport(() => undefined), end: signal, insist: signal, confirm: step('question') };
  return importDatabase(form, request as ImportRequest, tools as unknown as CommandTools).then(
    () => 'success',
    messageOf,
  );
}

describe('a dump', () => {
  it.each([
    'check',
    'writers',
    'question',
    'change+',
    'create+',
    'lock-out+',
    'copy',
    'compare',
    'unwritten',
    'empty',
    'swap',
  ])('leaves nothing if it fails at %s', async (name) => {
    failAt(name);
    expect(await outcomeOf('dump')).toContain(`${name} fails`);
    expect(world).toMatchObject(untouched);
  });

  it.each(['swap+', 'finish', 'finish+'])('is finished all the same after a failure at %s', async (name) => {
    failAt(name);
    expect(await outcomeOf('dump')).toBe('success');
    expect(world).toMatchObject(moved);
  });

  it('is not swapped in if the old database was opened by hand in the meantime', async () => {
    world.faults.set('compare+', () => {
      world.isClosed = false;
    });
    expect(await outcomeOf('dump')).toContain('has been opened during the import');
    expect(world).toMatchObject(untouched);
  });

  it('says after Ctrl-C that the old database is open', async () => {
    failAt('copy', { error: new InterruptedError('SIGINT', 'interrupted') });
    expect(await outcomeOf('dump')).toMatch(/^interrupted\. Nothing was moved\. The old database is open/);
    expect(world).toMatchObject(untouched);
  });

  it('reopens the old database without the cluster, as long as it has not begun the swap', async () => {
    for (const name of ['copy', 'drop']) failAt(name, { isLasting: true });
    expect(await outcomeOf('dump')).toContain('the old database is open, but the rest could not be taken back');
    expect(world.isClosed).toBe(false);
  });

  it('reopens nothing if the cluster cannot tell whether the swap was committed', async () => {
    for (const name of ['swap', 'drop']) failAt(name, { isLasting: true });
    expect(await outcomeOf('dump')).toContain('The old database may still be closed');
    expect(world.isClosed).toBe(true);
  });

  it('stays closed while the last steps fail, and a repetition copies nothing', async () => {
    failAt('finish', { isLasting: true });
    expect(await outcomeOf('dump')).toContain('has been moved, and the old database stays closed');
    world.faults.clear();
    failAt('copy');
    expect(await outcomeOf('dump')).toBe('success');
    expect(world).toMatchObject(moved);
  });

  it('does not advise reopening the old database if its server is lost after the swap', async () => {
    world.faults.set('swap+', () => {
      for (const name of ['finish', 'claim']) failAt(name, { isLasting: true });
    });
    expect(await outcomeOf('dump')).toContain('has been moved, and the old database stays closed');
  });

  it('notices the swap of a killed run that commits while the next run begins', async () => {
    Object.assign(world, { way: 'dump', isClosed: true, hasCopy: true });
    world.faults.set('drop', commitSwap);
    failAt('check');
    expect(await outcomeOf('dump')).toBe('success');
    expect(world).toMatchObject(moved);
  });

  it('ends the outage of a killed run if its own checks fail', async () => {
    Object.assign(world, { way: 'dump', isClosed: true, hasCopy: true });
    failAt('check');
    expect(await outcomeOf('dump')).toContain('check fails');
    expect(world).toMatchObject(untouched);
  });
});

describe('a subscription', () => {
  it('is taken back if it fails before there is anything to resume', async () => {
    failAt('copy');
    expect(await outcomeOf('subscribe')).toContain('Nothing was moved');
    expect(world).toMatchObject(untouched);
  });

  it('stays if its first copy fails', async () => {
    failAt('subscribe+');
    expect(await outcomeOf('subscribe')).toContain('repeat --subscribe, or end it with --abandon');
    expect(world).toMatchObject(following);
  });

  it.each(['question', 'lock-out+', 'freeze+', 'compare', 'unwritten', 'same primary'])(
    'goes on following if the cut-over fails at %s',
    async (name) => {
      Object.assign(world, following);
      failAt(name);
      expect(await outcomeOf('cut-over')).toContain('The old database is open. The subscription stays');
      expect(world).toMatchObject(following);
    },
  );

  it('goes on following if the declared database was written during the comparison', async () => {
    Object.assign(world, following);
    world.faults.set('compare+', () => {
      failAt('empty');
    });
    expect(await outcomeOf('cut-over')).toContain('empty fails');
    expect(world).toMatchObject(following);
  });

  it.each(['dump', 'cut-over'] as const)(
    'leaves the last steps of a committed cut-over to the form %s, which holds the lock',
    async (form) => {
      const committed = { ...moved, way: 'subscription', hasMark: true };
      Object.assign(world, committed);
      expect(await outcomeOf('subscribe')).toContain('repeat the command without --subscribe');
      expect(world).toMatchObject(committed);
      expect(await outcomeOf(form)).toBe('success');
      expect(world).toMatchObject(moved);
    },
  );

  it.each(['end+', 'swap'])('leaves no copy that could fall behind if the cut-over fails at %s', async (name) => {
    Object.assign(world, following);
    failAt(name);
    expect(await outcomeOf('cut-over')).toContain('Nothing was moved');
    expect(world).toMatchObject(untouched);
  });

  it('is compared again if the cut-over was killed after its end', async () => {
    Object.assign(world, following, { isClosed: true, isSubscribed: false });
    failAt('compare');
    expect(await outcomeOf('cut-over')).toContain('compare fails');
    expect(world).toMatchObject(untouched);
  });
});
