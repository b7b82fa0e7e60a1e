/** What the program decides on a machine is tried in test/hosts/systemd/data-disk.test.ts. */
import { describe, expect, it } from 'vitest';
import { planDisk } from '../../../../../scripts/operations/provision/disk.js';

const disk = '/dev/sdb';
const found = `bytes=${100 * 2 ** 30}\ndevice=${disk}\nused=${2 ** 30}\n`;

describe('the plan for a disk', () => {
  it('shows the size, stops Docker, and approves only a disk of that size', () => {
    expect(planDisk(`${found}action=move\n`, disk)).toEqual({
      packages: ['e2fsprogs'],
      steps: [
        {
          title: "Format /dev/sdb (100.0 GiB, empty), and move Docker's data (1.0 GiB) to it",
          script: expect.stringMatching(/ 'apply' '\/dev\/sdb' '107374182400'$/) as string,
          stopsDocker: true,
        },
      ],
    });
  });

  it('shows where a link leads, and does not call an unfinished copy empty', () => {
    const [step] = planDisk(`${found}unfinished=yes\naction=move`, '/dev/disk/by-id/data').steps ?? [];
    expect(step?.title).toContain('/dev/disk/by-id/data (/dev/sdb, 100.0 GiB, with the unfinished copy');
  });

  it.each(['wait', 'finish', 'start'])('approves no format and stops nothing for the action %s', (action) => {
    expect(planDisk(`action=${action}`, disk).steps).toEqual([
      { title: expect.any(String) as string, script: expect.stringMatching(/ '\/dev\/sdb' ''$/) as string },
    ]);
  });

  it('has no step for a prepared machine, but names its old directory', () => {
    expect(planDisk('old=/var/lib/docker.old\naction=none', disk)).toEqual({
      warnings: [expect.stringContaining('/var/lib/docker.old has')],
    });
  });

  it('passes on a refusal', () => {
    expect(planDisk(`${found}refusal=it is too small`, disk)).toEqual({ refusals: ['it is too small'] });
  });

  it.each(['', found, 'bash: blockdev: command not found'])('refuses after the unfinished probe %j', (output) => {
    expect(planDisk(output, disk)).toEqual({ refusals: [expect.stringContaining('could not be examined')] });
  });
});
