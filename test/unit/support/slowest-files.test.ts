import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { SlowestFiles, type TimedFile } from '../../tiers/slowest-files.js';

function file(name: string, duration: number, collectDuration = 0): TimedFile {
  return { relativeModuleId: name, diagnostic: () => ({ duration, collectDuration }) };
}

function printed(modules: readonly TimedFile[]): string[] {
  const log = vi.spyOn(console, 'log').mockImplementation(() => undefined);
  onTestFinished(() => {
    log.mockRestore();
  });
  new SlowestFiles().onTestRunEnd(modules);
  return log.mock.calls.flatMap(([text]) => String(text).split('\n'));
}

describe('the slowest files of a run', () => {
  it('come first, with the time to load them', () => {
    expect(printed([file('quick', 200), file('compiled', 100, 9_000), file('slow', 125_000)])).toEqual([
      'slowest files:',
      '   125.0 s  slow',
      '     9.1 s  compiled',
      '     0.2 s  quick',
    ]);
  });

  it('are ten at most', () => {
    const lines = printed(Array.from({ length: 12 }, (_, seconds) => file(`file${seconds}`, seconds * 1_000)));
    expect([lines.length, lines[1], lines.at(-1)]).toEqual([11, '    11.0 s  file11', '     2.0 s  file2']);
  });
});
