/** A year of a team's cluster, in steps that the seed picks. docs/internals/testing.md has the variables. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { byDepth } from '../../support/depth.js';
import { logsOf } from '../../support/docker-objects.js';
import { ensureImageFor } from '../../support/image.js';
import { wholeProps } from '../../support/lived-in/declaration.js';
import { seed } from '../../support/seed.js';
import { allPairs, Dealer } from './deal.js';
import { patchDate } from './features.js';
import { nothing, parseSteps, stepText, type Step } from './model.js';
import { mutantNamed, plant } from './mutants.js';
import { Team } from './team.js';
import { Walker } from './walker.js';

const { PGRAFT_TEST_STEPS, PGRAFT_TEST_AIM, PGRAFT_TEST_MUTANT, PGRAFT_TEST_PAIRS } = process.env;
const replayed = PGRAFT_TEST_STEPS ? parseSteps(PGRAFT_TEST_STEPS) : undefined;
const mutant = PGRAFT_TEST_MUTANT ? mutantNamed(PGRAFT_TEST_MUTANT) : undefined;
const hasEarlier = PGRAFT_TEST_PAIRS !== undefined && existsSync(PGRAFT_TEST_PAIRS);
const earlier = new Set(hasEarlier ? readFileSync(PGRAFT_TEST_PAIRS, 'utf8').split('\n').filter(Boolean) : []);
const dealer = new Dealer(seed, earlier, PGRAFT_TEST_AIM?.split(/[ ,]+/).filter(Boolean) ?? mutant?.aim);

const minute = 60_000;
const length = byDepth({ small: { steps: 4, time: Infinity }, full: { steps: Infinity, time: 50 * minute } });
const last: Step = { operation: 'lose-all', toggles: [], folder: 'missing' };
/** Of each output of the failed step. */
const linesShown = 60;

let team: Team;
let walker: Walker;
const taken: string[] = [];

beforeAll(async () => {
  // a plain cdktf deploy of a test builds no image
  ensureImageFor({ packages: wholeProps().packages, patchDate });
  team = await Team.open(nothing);
  walker = new Walker(team);
  if (mutant !== undefined) await plant(mutant, team.app.directory);
}, 25 * minute);
afterAll(async () => {
  await (walker as Walker | undefined)?.end();
  await (team as Team | undefined)?.close();
});

function* dealt(): Generator<Step> {
  const end = performance.now() + length.time;
  while (taken.length < length.steps && performance.now() < end) yield dealer.next();
  yield last;
}

async function take(step: Step): Promise<void> {
  const [start, text, known] = [performance.now(), stepText(step, team.model), team.findings.length];
  taken.push(text);
  try {
    await walker.take(step, text);
  } catch (error) {
    console.error(await logsOf(`name=${team.app.prefix}`));
    explain(...team.findings.slice(known), error);
    throw error;
  }
  dealer.note(step);
  console.info(`${taken.length}. ${text}: ${((performance.now() - start) / 1000).toFixed(0)} s`);
  if (team.findings.length > known) explain(...team.findings.slice(known));
}

function explain(...findings: unknown[]): void {
  const outputs = team.transcript.map((text) => text.split('\n').slice(-linesShown).join('\n'));
  const replay = `PGRAFT_TEST_STEPS='${taken.join(' ')}'`;
  console.error([...new Set(outputs), ...findings.map(String), `To replay the walk: ${replay}`].join('\n'));
}

function reportPairs(): void {
  const all = new Set([...earlier, ...dealer.tried]);
  if (PGRAFT_TEST_PAIRS) writeFileSync(PGRAFT_TEST_PAIRS, `${[...all].sort().join('\n')}\n`);
  const share = ({ size }: Set<string>) => `${size} (${((100 * size) / allPairs.length).toFixed(0)} %)`;
  console.info(`Of ${allPairs.length} pairs, it tried ${share(dealer.tried)}; with earlier walks ${share(all)}`);
}

async function walk(): Promise<void> {
  for (const step of replayed ?? dealt()) {
    await take(step);
    if (mutant !== undefined && team.findings.length > 0) throw new Error(team.findings.join('\n'));
  }
  reportPairs();
  expect(team.findings).toEqual([]);
}

const title = mutant ? `finds the fault ${String(PGRAFT_TEST_MUTANT)}` : 'has no finding';
/** A replay takes all its steps, however long they last. */
const timeout = Math.max(80, 8 * (replayed?.length ?? 0)) * minute;

it(`the walk of seed ${seed} ${title}`, { timeout }, async () => {
  if (mutant === undefined) await walk();
  else await expect(walk()).rejects.toThrow(mutant.finding);
});
