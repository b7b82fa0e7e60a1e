/** No archive records patchDate or imageRepository, so a rehearsal has to take them from the user's app. */
import { afterEach, expect, it, vi } from 'vitest';
import type { ClusterSettings } from '../../../../../cluster/settings/schema.js';
import { command, run } from '../../../../../scripts/commands/backup.js';

const { ofApp, rehearse } = vi.hoisted(() => ({
  ofApp: { patchDate: '2027-01-05', imageRepository: 'registry.example.com/team/pgraft' },
  rehearse: vi.fn(async () => Promise.resolve({ backup: 'newest', bytes: 1, took: 1, lastCommit: '' })),
}));

vi.mock('../../../../../scripts/app/find-cluster.js', () => ({
  withAppSettings: (settings: ClusterSettings, keys: readonly string[]) => ({
    ...settings,
    ...Object.fromEntries(Object.entries(ofApp).filter(([key]) => keys.includes(key))),
  }),
}));
vi.mock('../../../../../scripts/access/open.js', () => ({
  withLive: (_settings: unknown, work: (live: object) => unknown) => work({}),
}));
vi.mock('../../../../../scripts/operations/entry/enter.js', () => ({ findRefusal: () => undefined }));
vi.mock('../../../../../scripts/operations/backups/rehearse.js', () => ({ rehearse }));

afterEach(() => {
  vi.restoreAllMocks();
});

it("backup --rehearse uses the cluster's patched image, and its registry", async () => {
  vi.spyOn(console, 'log').mockImplementation(() => undefined);
  command.parse(['--rehearse'], { from: 'user' });
  expect(await run()).toBe(0);
  expect(rehearse).toHaveBeenCalledWith(expect.anything(), expect.objectContaining(ofApp), expect.anything());
});
