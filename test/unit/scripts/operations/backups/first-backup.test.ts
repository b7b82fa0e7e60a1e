import { expect, it } from 'vitest';
import { awaitFirstBackup } from '../../../../../scripts/operations/backups/first-backup.js';
import { fakeLive } from '../../fake-cluster.js';
import { failed, ok, silentReport } from '../../fakes.js';

const backup = { label: 'F', type: 'full', timestamp: { start: 1, stop: 2 }, info: { size: 1, repository: {} } };
const info = (made: readonly object[], lock: object = { held: false }) =>
  JSON.stringify([{ backup: made, status: { message: 'ok', lock: { backup: lock } } }]);

/**
 * @param stored the backups that the store has at the beginning
 * @param answers what the primary says at each look; the last one stays
 */
async function waitWith(stored: readonly object[], ...answers: readonly object[]) {
  let looks = 0;
  const { opened } = fakeLive(3, (text) => {
    if (!text.includes('pgraft-node.backups')) return undefined;
    looks += 1;
    return [{ wanted: true, ...answers[Math.min(looks, answers.length) - 1] }];
  });
  const exec: typeof opened.docker.exec = async (container, command, options) =>
    command.includes('backups') ? ok(info(stored)) : opened.docker.exec(container, command, options);
  const notes: string[] = [];
  await awaitFirstBackup(
    { ...opened, docker: { ...opened.docker, exec } },
    { ...silentReport(), note: (line) => notes.push(line) },
  );
  return { looks, warnings: notes.filter((line) => line.startsWith('warning')) };
}

it('does not wait for a new primary to list a backup that the store has', async () => {
  expect(await waitWith([backup], {})).toEqual({ looks: 0, warnings: [] });
});

it('waits until the backup has begun and ended', async () => {
  const answers = [{}, { info: info([]) }, { info: info([], { held: true }) }, { info: info([backup]) }];
  expect(await waitWith([], ...answers)).toEqual({ looks: 4, warnings: [] });
});

it('leaves a long backup to the primary, and warns', async () => {
  const { warnings } = await waitWith([], { info: info([], { held: true, size: 2 ** 40, 'size-cplt': 2 ** 30 }) });
  expect(warnings).toEqual([expect.stringMatching(/nothing can be restored .* waited 1m .* 1\.0 GiB of /)]);
});

it('warns at once of a backup that has failed', async () => {
  expect(await waitWith([], { info: info([]), failure: 'the store is full' })).toEqual({
    looks: 1,
    warnings: [expect.stringContaining('the first one has failed: the store is full')],
  });
});

it('names a store that hangs, and does not take it for one without backups', async () => {
  const { opened } = fakeLive(3, () => undefined);
  const exec: typeof opened.docker.exec = async (container, command, options) =>
    command.includes('backups')
      ? { ...failed('docker exec took longer than 20000 ms'), timedOut: true }
      : opened.docker.exec(container, command, options);
  const notes: string[] = [];
  const report = { ...silentReport(), note: (line: string) => notes.push(line) };
  await awaitFirstBackup({ ...opened, docker: { ...opened.docker, exec } }, report);
  expect(notes).toEqual([expect.stringMatching(/has a backup is not known: .*the backup store has not answered/)]);
});
