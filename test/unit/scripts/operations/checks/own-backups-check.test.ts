import { createHash } from 'node:crypto';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { hookBeginEmptyVariable, type HookCluster } from '../../../../../cluster/hook-input.js';
import type { Marker } from '../../../../../cluster/marker.js';
import { openEngines } from '../../../../../scripts/access/engines.js';
import { checkOwnBackups } from '../../../../../scripts/operations/checks/own-backups-check.js';
import { beginFirstDeploy, finishFirstDeploy } from '../../../../../scripts/state/deploy-record.js';
import { fakeDocker, fakeEngine, ok, silentReport, state, stateLines } from '../../fakes.js';
import { declared, newHome } from '../tls/world.js';
import { pendingDeploy } from './pending.js';

const s3 = { bucket: 'backups', endpoint: 'store.example.org', region: 'here', path: '/team' };
const backup = { ...declared({ backup: {} }).backup, s3 };
const base = declared({ backup });
const { prefix } = base;
const [older, newest] = [`${prefix}-20260101-000000`, `${prefix}-20270101-000000`];
const lost = [`${newest}.alive 1000`, `${newest} 1000 `];
const destroyed = [`${newest}.alive 990`, `${newest}.ended 1000`, `${newest} 1005 destroyed`];
const used = (value: string) =>
  `${prefix}.${createHash('sha256').update(value).digest('hex').slice(0, 16)}.begin-empty 1`;

beforeEach(() => {
  newHome();
  for (const name of ['PGRAFT_S3_KEY', 'PGRAFT_S3_SECRET']) vi.stubEnv(name, 'k');
  vi.stubEnv(hookBeginEmptyVariable, undefined);
});

interface Given {
  readonly cluster?: Partial<HookCluster>;
  /** What the first server's volume has. @default - there is no volume */
  readonly volume?: 'nothing' | 'data' | 'a copy' | 'a fault';
  readonly hasBackupsVolume?: boolean;
  readonly marker?: Marker;
  readonly isBuilt?: boolean;
  readonly isReview?: boolean;
}

/** @param listing the lines that the store gives, or its error */
async function checked(listing: readonly string[] | string, given: Given = {}) {
  const { volume, marker, isBuilt = true, isReview = false } = given;
  const volumes = volume === undefined ? [] : [`${prefix}-primary-data`];
  const engine = fakeEngine((args) => {
    const line = args.join(' ');
    if (line.startsWith('volume ls'))
      return [...volumes, ...(given.hasBackupsVolume ? [`${prefix}-backups`] : [])].join('\n');
    if (line.includes('main.restored')) return { exitCode: volume === 'a copy' ? 0 : 1 };
    if (args.at(-1) === 'state')
      return volume === 'a fault'
        ? { exitCode: 1, stderr: 'I/O error' }
        : stateLines(state({ data: volume === 'data' ? 'present' : 'none' }));
    return typeof listing === 'string' ? { exitCode: 1, stderr: `pgraft-node: ${listing}` } : listing.join('\n');
  });
  const docker = { ...fakeDocker([], () => ok(), { volumes }), ...openEngines(engine) };
  const deploy = await pendingDeploy({
    cluster: { ...base, ...given.cluster },
    docker,
    isBuilt,
    marker: async () => Promise.resolve(marker),
    ...(!isReview && { report: silentReport() }),
  });
  return checkOwnBackups(deploy);
}

const refusalOf = async (...given: Parameters<typeof checked>) => (await checked(...given)).refusals?.join();

describe('a deploy that would create empty data', () => {
  it('is refused beside an archive, with the commands of a standalone cluster', async () => {
    expect(await refusalOf(lost)).toBe(
      `cluster ${prefix} has no data, and must not begin empty beside its own backups: bucket backups/team at store.example.org has its archive ${newest}. ` +
        `To restore it from its backups, run npm run restore -- --to latest --as ${prefix}. To begin with an empty database, run npm start -- --begin-empty`,
    );
  });

  it('is refused with the props in a stack of your own', async () => {
    expect(await refusalOf(lost, { cluster: { ownStack: true } })).toMatch(/set restoreFrom: .* set beginEmpty: /);
  });

  it('is refused if the store cannot be listed', async () => {
    expect(await refusalOf('the bucket is gone')).toMatch(/cannot be listed.*the bucket is gone.*restore.*begin-empty/);
  });

  it.each<[string, string[]]>([
    ['has no archive', []],
    ['has only the notes of an archive that was removed', [`${newest}.alive 1000`]],
    ['has marked its newest archive as destroyed', destroyed],
    ['has an older archive without that mark', [`${older}.alive 500`, ...destroyed]],
  ])('goes ahead if the store %s', async (_, listing) => {
    expect(await checked(listing)).toEqual({});
  });

  it.each<[string, string[]]>([
    ['only an older archive has the mark', [`${older}.ended 2000`, ...lost]],
    ['the archive has ended for another reason', [`${newest}.ended 1000`, `${newest} 1000 off`]],
    ['WAL has followed a destroy that failed', [`${newest}.ended 1000`, `${newest} 1121 destroyed`]],
    ['an idle primary has outlived it', [`${newest}.alive 1121`, ...destroyed.slice(1)]],
    ['production has outlived the cluster of a rehearsal', [`${older}.alive 1121`, ...destroyed]],
  ])('is refused if %s', async (_, listing) => {
    expect(await refusalOf(listing)).toContain(`has its archive ${newest}`);
  });

  it('is refused in empty volumes of a first deploy that has begun, as after a restore whose request was removed', async () => {
    beginFirstDeploy(prefix);
    expect(await refusalOf(lost, { volume: 'nothing' })).toContain(newest);
  });

  it('is refused beside the volume of the backups, although the setting backup is forgotten', async () => {
    const given = { cluster: { backup: undefined }, hasBackupsVolume: true };
    expect(await refusalOf(lost, given)).toContain(`volume ${prefix}-backups has its archive`);
  });

  it('needs no image if the volume of the backups does not exist', async () => {
    const cluster = declared({ backup: {} });
    expect(await checked('not asked', { cluster, isBuilt: false })).toEqual({});
  });
});

describe('the store is not asked for', () => {
  it.each<[string, Given]>([
    ['a cluster with data, such as a first deploy that is resumed', { volume: 'data' }],
    ['a cluster that the state knows', { marker: { id: 'ours', mayBeginEmpty: false, objects: [] } }],
    ['a copy', { volume: 'a copy' }],
    ['a restore', { cluster: { restoreFrom: { to: 'latest', allowPartial: false, restorePoint: false } } }],
    ['a standby cluster', { cluster: declared({ backup, standbyOf: { cluster: 'east', s3 } }) }],
  ])('%s', async (_, given) => {
    expect(await checked('not asked', given)).toEqual({});
  });
});

describe('beginEmpty', () => {
  const cluster = { ownStack: true, beginEmpty: 'today' } as const;

  it('allows it with a value that is new, and has the review say so', async () => {
    const found = await checked([used('last year'), ...lost], { cluster });
    expect(found).toEqual({ marked: { kind: 'empty' }, remarks: [expect.stringContaining(newest)] });
  });

  it('allows nothing with a value that the store knows, although the state is lost', async () => {
    expect(await refusalOf([used('today'), ...lost], { cluster })).toContain('has used up the value of beginEmpty');
  });

  it('allows nothing while the store cannot be listed, unless the state knows the value to be new', async () => {
    expect(await refusalOf('no answer', { cluster })).toContain('cannot be listed');
    const marker = { id: 'ours', mayBeginEmpty: true, objects: [] };
    expect(await refusalOf('no answer', { cluster, marker })).toBeUndefined();
  });

  it('is in the way of no deploy after a destroy', async () => {
    expect(await checked([used('today'), ...destroyed], { cluster })).toEqual({});
  });
});

describe('start --begin-empty', () => {
  it('allows it only for its own cluster', async () => {
    vi.stubEnv(hookBeginEmptyVariable, 'another');
    expect(await refusalOf(lost)).toContain(newest);
    vi.stubEnv(hookBeginEmptyVariable, prefix);
    expect(await checked(lost)).toEqual({});
  });

  it('holds for the deploys that resume it, until the cluster has formed', async () => {
    vi.stubEnv(hookBeginEmptyVariable, prefix);
    beginFirstDeploy(prefix);
    vi.stubEnv(hookBeginEmptyVariable, undefined);
    beginFirstDeploy(prefix);
    expect(await checked(lost)).toEqual({});
    finishFirstDeploy(prefix);
    expect(await refusalOf(lost)).toContain(newest);
  });
});

describe('the rule says that it has not checked', () => {
  const unchecked = (why: string) => ({ unchecked: [expect.stringContaining(why)], lacksRule: true });

  it('without the image', async () => {
    expect(await checked(lost, { isBuilt: false, isReview: true })).toEqual(unchecked('the image is not built yet'));
  });

  it('if a volume cannot be read, because the deploy may be the repair', async () => {
    expect(await checked(lost, { volume: 'a fault' })).toEqual(unchecked('may have data'));
  });

  it('in a review without the S3 keys, where a deploy fails', async () => {
    vi.stubEnv('PGRAFT_S3_KEY', undefined);
    expect(await checked(lost, { isReview: true })).toEqual(unchecked('set PGRAFT_S3_KEY'));
    await expect(checked(lost)).rejects.toThrow('set PGRAFT_S3_KEY');
  });
});
