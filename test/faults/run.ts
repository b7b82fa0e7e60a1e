/** npm run test:faults: the fixed fault tests; with --minutes or --round, faults at random from a seed; with --kills, kills under bulk writes. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { main, waitForExit } from '../../scripts/lib/command.js';
import { UserError } from '../../scripts/lib/errors.js';
import { projectDirectory } from '../../scripts/lib/paths.js';
import { killUnderBulkWrites } from './bulk/kills.js';
import { summary } from './bulk/report.js';
import { roundsOf } from './bulk/schedule.js';
import { campaign } from './campaign/campaign.js';

const command = new Command('test:faults')
  .description('Run the fixed fault tests, or break a cluster of its own at random and look for lost rows.')
  .argument('[filter...]', 'only the fixed tests whose file has this in its name')
  .option('--minutes <m>', 'break at random for so many minutes', minutes)
  .option('--seed <s>', 'the seed of the schedule; the same seed gives the same rounds (default: a new one)', seed)
  .option('--round <r>', 'play only this round of the schedule', roundNumber)
  .option('--backups', 'of --minutes and --round: archive WAL, and restore each cluster in the end')
  .option('--kills <n>', 'kill the primary so often while 50 MB of WAL and more are written a second', count)
  .option('--gigabytes <n>', 'of --kills: how much data the servers have', gigabytes)
  .option('--rate <n>', 'of --kills: megabytes of WAL a second at most', count)
  .option('--at-once', 'of --kills: kill the next one while others are down or rejoining')
  .parse();
const options = command.opts<{
  minutes?: number;
  seed?: number;
  round?: number;
  backups?: boolean;
  kills?: number;
  gigabytes?: number;
  rate?: number;
  atOnce?: boolean;
}>();

await main(async () => {
  if (options.kills !== undefined) {
    if (options.minutes !== undefined || options.round !== undefined || command.args.length > 0) {
      throw new UserError('--kills is a run of its own: leave out --minutes, --round and the names of fixed tests');
    }
    return killAgainAndAgain(options.kills);
  }
  if ([options.gigabytes, options.rate, options.atOnce].some((option) => option !== undefined)) {
    throw new UserError('--gigabytes, --rate and --at-once are of --kills: say how many');
  }
  const atRandom = options.minutes !== undefined || options.round !== undefined;
  if (!atRandom && options.backups === true)
    throw new UserError('--backups is of --minutes and --round: say for how long, or which round');
  if (!atRandom && options.seed !== undefined) {
    throw new UserError(
      `--seed ${options.seed} alone: say for how long with --minutes, which round with --round, or how many --kills`,
    );
  }
  if (atRandom && command.args.length > 0) {
    throw new UserError(
      `"${command.args.join(' ')}" chooses among the fixed tests; leave it out, or --minutes and --round`,
    );
  }
  return atRandom ? breakAtRandom() : runFixed(command.args);
});

/** Aborted when the person interrupts. */
function interruptible(): AbortSignal {
  const interruption = new AbortController();
  const interrupt = (name: NodeJS.Signals) => {
    if (interruption.signal.aborted) return;
    console.error(`${name}: healing, and removing the cluster`);
    interruption.abort();
  };
  process.on('SIGINT', interrupt).on('SIGTERM', interrupt);
  return interruption.signal;
}

async function killAgainAndAgain(kills: number): Promise<number> {
  const signal = interruptible();
  const chosen = options.seed ?? Date.now() % 2 ** 31;
  console.log(`seed ${chosen}`);
  const result = await killUnderBulkWrites({
    rounds: roundsOf(chosen, kills, options.atOnce === true ? 'at once' : 'single'),
    gigabytes: options.gigabytes ?? 3,
    manner: { rate: options.rate },
    signal,
    tell: (line) => {
      console.log(line);
    },
  });
  console.log(`seed ${chosen}: ${summary(result)}`);
  if (signal.aborted) return 130;
  const late = result.kills.filter(({ healthy }) => healthy === undefined);
  return late.length + result.lost.length === 0 ? 0 : 1;
}

async function breakAtRandom(): Promise<number> {
  const signal = interruptible();
  const chosen = options.seed ?? Date.now() % 2 ** 31;
  const { round } = options;
  const end = performance.now() + (options.minutes ?? 0) * 60_000;
  console.log(`seed ${chosen}`);
  const totals = await campaign({
    seed: chosen,
    first: round ?? 1,
    backups: options.backups === true,
    goesOn: (number) => (round === undefined ? performance.now() < end : number === round),
    signal,
    tell: (line) => {
      console.log(line);
    },
  });
  const { rounds, faults, acknowledged, lost, stale, stuck, broken } = totals;
  console.log(`seed ${chosen}: ${rounds} rounds, ${acknowledged} acknowledged rows`);
  console.log(`${faults} faults, ${lost} lost, ${stale} stale, ${stuck} stuck, ${broken} broken sessions`);
  if (signal.aborted) return 130;
  return lost + stale + stuck + broken === 0 ? 0 : 1;
}

async function runFixed(filters: readonly string[]): Promise<number> {
  const vitest = join(projectDirectory, 'node_modules', '.bin', 'vitest');
  const child = spawn(vitest, ['run', '--project', 'faults*', ...filters], { cwd: projectDirectory, stdio: 'inherit' });
  return waitForExit(child);
}

function minutes(text: string): number {
  const value = Number(text);
  if (!(value > 0 && value <= 24 * 60)) throw new InvalidArgumentError('it must be a number above 0, at most 1440');
  return value;
}

function seed(text: string): number {
  if (!/^\d{1,10}$/.test(text) || Number(text) >= 2 ** 31) {
    throw new InvalidArgumentError(`it must be a whole number from 0 to ${2 ** 31 - 1}`);
  }
  return Number(text);
}

function count(text: string): number {
  if (!/^[1-9]\d{0,2}$/.test(text)) throw new InvalidArgumentError('it must be a whole number from 1 to 999');
  return Number(text);
}

function gigabytes(text: string): number {
  const value = Number(text);
  if (!(value > 0 && value <= 100)) throw new InvalidArgumentError('it must be a number above 0, at most 100');
  return value;
}

function roundNumber(text: string): number {
  if (!/^[1-9]\d{0,4}$/.test(text)) throw new InvalidArgumentError('it must be a whole number from 1 to 99999');
  return Number(text);
}
