/** The steps before which the entry point is killed: all at the full depth, otherwise a sample that the seed shifts. */
import { expect } from 'vitest';
import { byDepth } from '../../../support/depth.js';
import { seed } from '../../../support/seed.js';
import type { NodeShell } from '../node-shell.js';

const stride = byDepth({ small: 25, full: 1 });
/** Every recovery has more. With fewer, the fake programs no longer count them. */
const fewestSteps = 30;

/** Milliseconds for one test with all its crashes. */
export const crashDeadline = byDepth({ small: 3, full: 30 }) * 60_000;

/** Endless: the first run that survives has had fewer steps. */
export function* crashPoints(): Generator<number> {
  for (let step = 1 + (seed % stride); ; step += stride) yield step;
}

/** @param survivor has just run to its end: any later command, even `state`, counts more steps */
export function expectCrashedThroughout(survivor: NodeShell, crashes: number): void {
  const steps = Number(survivor.read('steps'));
  expect(steps).toBeGreaterThan(fewestSteps);
  expect(crashes).toBeGreaterThanOrEqual(Math.floor(steps / stride));
}
