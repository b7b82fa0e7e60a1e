import { describe, expect, it } from 'vitest';
import { benchmarks } from '../../../bench/benchmarks/all.js';
import { checkHeeded, chooseBenchmarks } from '../../../bench/choose.js';

describe('an option that only some benchmarks heed', () => {
  const chosen = (...names: string[]) => chooseBenchmarks(benchmarks, names);

  it('is taken with one that does, also among others', () => {
    expect(() => {
      checkHeeded(chosen('timeline', 'outage'), ['pictures'], benchmarks);
    }).not.toThrow();
    expect(() => {
      checkHeeded(chosen(), ['pictures', 'size'], benchmarks);
    }).not.toThrow();
  });

  it('is refused otherwise, naming whom it is for', () => {
    expect(() => {
      checkHeeded(chosen('timeline', 'outage'), ['size'], benchmarks);
    }).toThrow(/^--size says nothing to outage, timeline; it is for loads, release, bucket, import, diagnose$/);
  });
});
