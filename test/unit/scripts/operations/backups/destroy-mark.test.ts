import { beforeEach, expect, it, vi } from 'vitest';
import type { HookCluster } from '../../../../../cluster/hook-input.js';
import { openEngines } from '../../../../../scripts/access/engines.js';
import { RecordsUnansweredError } from '../../../../../scripts/access/server-records.js';
import { markDestroyed, markWithoutVeto } from '../../../../../scripts/operations/backups/destroy-mark.js';
import { writeArchives, type Archive } from '../../../../../scripts/state/archives.js';
import { container, fakeDocker, fakeEngine, ok, silentReport } from '../../fakes.js';
import { declared, newHome } from '../tls/world.js';

const servers = vi.hoisted((): { record: unknown } => ({ record: undefined }));

vi.mock('../../../../../scripts/access/server-records.js', async (original) => ({
  ...(await original<object>()),
  readServerRecords: async () =>
    servers.record instanceof Error ? Promise.reject(servers.record) : Promise.resolve({ get: () => servers.record }),
}));

const cluster = declared({ backup: {} });
const archive = (day: string, more: Partial<Archive> = {}) => ({
  name: `${cluster.prefix}-202701${day}-000000`,
  encryption: 'key',
  ...more,
});

beforeEach(() => {
  newHome();
});

interface Circumstances {
  readonly problem?: string;
  readonly declaration?: Partial<HookCluster>;
  readonly mark?: typeof markDestroyed;
}

/** The servers are stopped. @param record what their volumes have as the list of archives */
async function destroy(record: unknown, { problem = '', declaration = {}, mark = markDestroyed }: Circumstances = {}) {
  servers.record = record;
  const [marked, notes] = [[] as string[], [] as string[]];
  const engine = fakeEngine((args) => {
    if (args[0] !== 'run') return `${cluster.prefix}-backups`;
    if (problem !== '') return { exitCode: 1, stderr: `pgraft-node: ${problem}` };
    marked.push(args.at(-1) ?? '');
    return '';
  });
  const docker = { ...fakeDocker([container(1, { status: 'exited' })], () => ok()), ...openEngines(engine) };
  const report = { ...silentReport(), note: (line: string) => notes.push(line) };
  await mark({ ...cluster, ...declaration }, { docker, report });
  return { marked, notes };
}

const warned = (cause: string) => ({
  marked: [],
  notes: [expect.stringMatching(new RegExp(`^warning: .*${cause}.*may refuse.*npm start -- --begin-empty$`))],
});

it('marks the archive of stopped servers, and no earlier one', async () => {
  const record = [archive('01', { closed: true }), archive('02')];
  expect(await destroy(record)).toEqual({ marked: [archive('02').name], notes: [] });
});

it('marks it although the settings of the destroy lack backup', async () => {
  writeArchives(cluster.prefix, [archive('01')]);
  const { marked } = await destroy([archive('01')], { declaration: { backup: undefined } });
  expect(marked).toEqual([archive('01').name]);
});

it("leaves production's archive alone when the cluster of a rehearsal is destroyed", async () => {
  const known = [archive('01', { closed: true })];
  writeArchives(cluster.prefix, known);
  expect(await destroy(known, { declaration: { backup: undefined } })).toEqual({ marked: [], notes: [] });
});

it('marks nothing of a cluster that was lost before, and says what follows', async () => {
  writeArchives(cluster.prefix, [archive('01')]);
  expect(await destroy(undefined)).toEqual(warned('no server with an archive is left'));
});

it('goes on if the store is down, and says what follows', async () => {
  expect(await destroy([archive('01')], { problem: 'nothing listens' })).toEqual(warned('nothing listens'));
});

it('goes on if the volumes cannot be read, and says what follows', async () => {
  expect(await destroy(new RecordsUnansweredError('no majority'))).toEqual(warned('no majority'));
});

it('marks the open archive of a first deploy that has failed, and none that Veto has closed', async () => {
  writeArchives(cluster.prefix, [archive('01')]);
  expect(await destroy(undefined, { mark: markWithoutVeto })).toEqual({ marked: [archive('01').name], notes: [] });
  writeArchives(cluster.prefix, [archive('01', { closed: true })]);
  expect(await destroy(undefined, { mark: markWithoutVeto })).toEqual({ marked: [], notes: [] });
});
