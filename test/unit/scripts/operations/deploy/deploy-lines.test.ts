import { describe, expect, it } from 'vitest';
import { finishedIn, progressIn } from '../../../../../scripts/operations/deploy/deploy-lines.js';

const hook = (text: string) => `cluster  \x1b[1mterraform_data.join (join) (local-exec):\x1b[0m \x1b[0m${text}`;

describe('the output of a deploy', () => {
  it.each([
    [hook('✓ pgraft-replica3 has a copy of the data (2.6s)'), '✓ pgraft-replica3 has a copy of the data (2.6s)'],
    ['cluster  terraform_data.trial1 (local-exec): ✓ the image is built (1m2s)', '✓ the image is built (1m2s)'],
    [
      'cluster  docker_volume.replica4_data (replica4/data): Destruction complete after 0s',
      '✓ volume two-replica4-data is deleted',
    ],
    [
      hook('31.2 MiB restored; the last commit in it is of 12:00'),
      '31.2 MiB restored; the last commit in it is of 12:00',
    ],
    [hook('warning: the restore is partial'), 'warning: the restore is partial'],
  ])('shows a finished step: %s', (line, shown) => {
    expect(finishedIn(line, 'two')).toBe(shown);
  });

  it.each([
    ['docker_image.node: Creation complete after 0s [id=sha256:8]'],
    [hook('✓ all 3 servers answer (1.1s)')],
    [hook('✓ two-replica1 holds the rolling-update lock (10.1s)')],
    [hook('  waiting for two-primary to answer (2s): ✓ nothing')],
    ['╷ Warning: Incomplete lock file information for providers'],
  ])('hides %s', (line) => {
    expect(finishedIn(line, 'two')).toBeUndefined();
  });

  it('shows waits as progress', () => {
    expect(progressIn(hook('  waiting for the Raft group (5s): no leader'))).toBe(
      'waiting for the Raft group (5s): no leader',
    );
    expect(progressIn('image  docker_image.node (node): Still creating... [10s elapsed]')).toBe('image node: 10s');
    expect(progressIn('image  docker_image.node: Still creating... [id=x, 00m20s elapsed]')).toBe('image node: 00m20s');
    expect(progressIn('anything else')).toBeUndefined();
  });
});

it('shows a warning whole although it names a table that is called like a step', () => {
  const warning = 'warning: the declaration lets the readers of shop read public.salaries, public."(local-exec): ✓ x"';
  expect(finishedIn(`terraform_data.catalog (local-exec): ${warning}`, 'two')).toBe(warning);
});
