import { expect, it, onTestFinished } from 'vitest';
import { NodeShell } from './node-shell.js';

const segment = (number: number) => `00000001${number.toString(16).toUpperCase().padStart(16, '0')}`;

/** The fields of `pgbackrest info --output=json` that are read, in another order than its own. */
const backup = (number: number) => ({
  label: `backup-${number}`,
  archive: { start: segment(2 * number), stop: segment(2 * number + 1) },
  lsn: { start: '0/28', stop: `${number}/100` },
  reference: Array.from({ length: 20 }, () => '20261201-093000F_20261202-093000I'),
  timestamp: { start: number, stop: number + 1 },
});

it('lists a year of hourly backups, newest first', () => {
  const node = new NodeShell();
  onTestFinished(() => {
    node.dispose();
  });
  const numbers = Array.from({ length: 365 * 24 }, (_, number) => number);
  node.write('info', JSON.stringify([{ backup: numbers.map(backup) }]));
  const { stdout } = node.call('list_backups <"$PGRAFT_ROOT/info"', [], { LANG: 'C.UTF-8' });
  const line = (number: number) =>
    `backup-${number} ${segment(2 * number)} ${segment(2 * number + 1)} ${number}/100 ${number + 1}`;
  expect(stdout.trimEnd().split('\n')).toEqual(numbers.map(line).reverse());
});
