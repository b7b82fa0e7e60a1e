import { describe, expect, it } from 'vitest';
import { shareSettings } from '../../../../../scripts/operations/recovery/share-settings.js';
import { failed, fakeDocker, ok, silentReport, unanswered } from '../../fakes.js';

const settings = "archive_timeout = '60'\nwork_mem = '8MB'\n";

/** @param stored the survivor's answer for its file @returns what each other server got, and the notes */
async function shared(stored: typeof unanswered) {
  const seen: string[] = [];
  const docker = fakeDocker([], (name, command, input) => {
    if (name === 'survivor') return command[1]?.endsWith('/settings.conf') ? stored : failed('has no backup settings');
    seen.push(`${name} ${command.join(' ')}: ${input}`);
    return name === 'full' ? failed('No space left on device') : ok();
  });
  const report = { ...silentReport(), note: (line: string) => void seen.push(line) };
  await shareSettings('survivor', [{ container: 'full' }, { container: 'emptied' }], { docker, report });
  return seen;
}

describe('emptied servers', () => {
  it("get the survivor's reloadable settings, and one that fails is only named", async () => {
    expect(await shared(ok(settings))).toEqual([
      `full pgraft-node settings: ${settings}`,
      `emptied pgraft-node settings: ${settings}`,
      expect.stringMatching(/^full, .*No space left/),
    ]);
  });

  it('get nothing if the survivor does not tell', async () => {
    expect(await shared(unanswered)).toEqual([]);
  });
});
