import { expect, it } from 'vitest';
import { noteDestroy } from '../../../../../scripts/operations/sites/note-destroy.js';
import { twoSites, type TwoSites } from './two-sites.js';

async function notesOfDestroy({ world, east }: TwoSites): Promise<string[]> {
  await world.command(east, async ({ docker }) => noteDestroy(east.cluster, docker));
  return world.changesLike(/end-archive/);
}

it('a destroy has each server leave the note', async () => {
  expect(await notesOfDestroy(twoSites())).toEqual([1, 2, 3].map((id) => `east ${id} end-archive destroyed`));
});

it('a destroy goes on past a server that is stopped, and one whose image knows no notes', async () => {
  const sites = twoSites();
  sites.east.server(1).condition = 'stopped';
  sites.world.fail(/east 2 end-archive/, "unknown command 'end-archive'");
  expect(await notesOfDestroy(sites)).toEqual(['east 3 end-archive destroyed']);
});
