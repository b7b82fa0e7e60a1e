import { describe, expect, it } from 'vitest';
import { summary } from '../../faults/bulk/report.js';
import { roundsOf } from '../../faults/bulk/schedule.js';
import { wayBackIn } from '../../faults/bulk/way-back.js';

describe('the kills under bulk writes', () => {
  it('are the same for the same seed, and begin alike however many there are', () => {
    expect(roundsOf(7, 60, 'single')).toEqual(roundsOf(7, 60, 'single'));
    expect(roundsOf(7, 60, 'single').slice(0, 3)).toEqual(roundsOf(7, 3, 'single'));
    expect(roundsOf(8, 60, 'single')).not.toEqual(roundsOf(7, 60, 'single'));
  });

  it('are of the primary, one at a time', () => {
    for (const round of roundsOf(1, 60, 'single')) expect(round.map(({ victim }) => victim)).toEqual(['primary']);
  });

  it('come at once: with both standbys, or of one primary after the other', () => {
    const victims = roundsOf(1, 60, 'at once').map((round) => round.map(({ victim }) => victim).join(', '));
    expect(new Set(victims)).toEqual(new Set(['standbys, primary', 'primary, primary']));
  });
});

describe('the way back of a server', () => {
  const log = (...lines: string[]) => lines.map((line) => `2026-12-20T10:00:00.123456789Z ${line}\n`).join('');

  it('is that of a standby when its log has nothing else', () => {
    expect(wayBackIn(log('pgraft-node: node primary (1) starts'), false)).toEqual({
      ...{ way: 'streamed on', reasons: [], panics: [] },
    });
  });

  it('is a rewind when pg_rewind came to its end and the data stayed', () => {
    expect(wayBackIn(log('pg_rewind: Done!'), false).way).toBe('rewound');
  });

  it('is a copy when the data directory is another one, and has the reasons that the log gives', () => {
    const why = "its data cannot follow the primary's history: it has to be cloned again";
    const said = `2026-12-20 10:00:00.123 UTC [55] LOG:  ${why}`;
    expect(wayBackIn(log('pg_rewind: Done!', said, said), true)).toMatchObject({
      ...{ way: 'copied whole', reasons: [`LOG:  ${why}`] },
    });
  });

  it('has the PANICs', () => {
    const panic = 'PANIC:  could not open file "pg_wal/000000070000000600000E8E": No such file or directory';
    expect(wayBackIn(log(`2026-12-20 10:00:00.123 UTC [55] ${panic}`), false).panics).toEqual([panic]);
  });
});

it('a run that was interrupted does not claim that nothing is lost', () => {
  const result = { kills: [], acknowledged: 12, lost: [] };
  expect(summary({ ...result, compared: true })).toContain('0 lost of 12 acknowledged rows');
  expect(summary({ ...result, compared: false })).not.toContain('0 lost');
});
