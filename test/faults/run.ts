/** npm run test:faults: the fixed fault tests; with a goal such as --minutes, faults at random from a seed; with --kills, kills under bulk writes. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { main, waitForExit } from '../../scripts/lib/command.js';
import { UserError } from '../../scripts/lib/errors.js';
import { projectDirectory } from '../../scripts/lib/paths.js';
import { killUnderBulkWrites } from './bulk/kills.js';
import { summary } from './bulk/report.js';
import { roundsOf } from './bulk/schedule.js';
import { campaign, type CampaignOptions } from './campaign/campaign.js';
import { mixes } from './campaign/mixes.js';
import { mutantImage, mutantNames, mutants, type MutantName } from './campaign/mutants.js';
import type { Mix } from './campaign/schedule.js';
import type { Goals } from './campaign/totals.js';

const command = new Command('test:faults')
  .description('Run the fixed fault tests, or break a cluster of its own at random and look for lost rows.')
  .argument('[filter...]', 'only the fixed tests whose file has this in its name')
  .option('--seed <s>', 'the seed of the schedule; the same seed gives the same rounds (default: a new one)', seed)
  .optionsGroup('A campaign of random faults, until all the goals that are given are reached:')
  .option('--minutes <m>', 'so many minutes', minutes)
  .option('--rounds <n>', 'so many rounds', count)
  .option('--promotions <n>', 'so many promotions', count)
  .option('--wal <gigabytes>', 'so much WAL', gigabytes)
  .option('--power-cuts <n>', 'so many power cuts', count)
  .option('--round <r>', 'begin with this round of the schedule; without a goal, play only that one', roundNumber)
  .optionsGroup('Of a campaign:')
  .addOption(
    new Option(
      '--mix <mix>',
      'which faults (default: power for --power-cuts, failovers for --promotions, old-age for both, else all)',
    ).choices(mixes),
  )
  .option('--servers <n>', 'one cluster of 1, 3 or 5 servers (default: a new one every 16 rounds, of each size)', size)
  .option('--backups', 'archive WAL, and restore it every 16 rounds and in the end')
  .option('--slot', 'turn logicalReplication on, and judge the consumer of a failover slot after each round')
  .addOption(
    new Option('--mutant <name...>', 'take a safety rule out, and succeed if that is found').choices(mutantNames),
  )
  .option('--seeds <n>', 'of --mutant: try so many seeds, from --seed on', count)
  .optionsGroup('Kills under bulk writes:')
  .option('--kills <n>', 'kill the primary so often while 50 MB of WAL and more are written a second', count)
  .option('--gigabytes <n>', 'of --kills: how much data the servers have', gigabytes)
  .option('--rate <n>', 'of --kills: megabytes of WAL a second at most', count)
  .option('--at-once', 'of --kills: kill the next one while others are down or rejoining')
  .parse();
const options = command.opts<
  Goals & {
    seed?: number;
    round?: number;
    mix?: Mix;
    servers?: number;
    backups?: boolean;
    slot?: boolean;
    mutant?: MutantName[];
    seeds?: number;
    kills?: number;
    gigabytes?: number;
    rate?: number;
    atOnce?: boolean;
  }
>();

await main(async () => {
  const isAnyGiven = (...names: (keyof typeof options)[]) => names.some((name) => options[name] !== undefined);
  const atRandom = isAnyGiven('minutes', 'rounds', 'promotions', 'wal', 'powerCuts', 'round');
  if (!atRandom && isAnyGiven('mix', 'servers', 'backups', 'slot', 'mutant')) {
    throw new UserError(
      '--mix, --servers, --backups, --slot and --mutant are of a campaign: give it a goal, such as --minutes',
    );
  }
  if (options.mix === 'hosts' && options.backups === true) {
    throw new UserError('--backups needs a volume that all servers share, which test hosts lack: leave it out');
  }
  if (options.mix === 'taken-back' && options.servers !== 5) {
    throw new UserError('--mix taken-back cuts off two servers, and needs a majority without them: add --servers 5');
  }
  if (options.seeds !== undefined && options.mutant === undefined) {
    throw new UserError('--seeds is of --mutant: say which');
  }
  if (options.kills !== undefined) {
    if (atRandom || command.args.length > 0) {
      throw new UserError(
        '--kills is a run of its own: leave out the goals of a campaign and the names of fixed tests',
      );
    }
    return killAgainAndAgain(options.kills);
  }
  if (isAnyGiven('gigabytes', 'rate', 'atOnce')) {
    throw new UserError('--gigabytes, --rate and --at-once are of --kills: say how many');
  }
  if (!atRandom && options.seed !== undefined) {
    throw new UserError(
      `--seed ${options.seed} alone: say for how long with --minutes, which round with --round, or how many --kills`,
    );
  }
  if (atRandom && command.args.length > 0) {
    throw new UserError(
      `"${command.args.join(' ')}" chooses among the fixed tests; leave it out, or the goals of the campaign`,
    );
  }
  if (!atRandom) return runFixed(command.args);
  return options.mutant === undefined ? breakAtRandom() : findMutants(options.mutant);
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

/** Play the campaign that the options ask for, and print its summary. */
async function playCampaign(chosen: Pick<CampaignOptions, 'seed' | 'mix' | 'servers' | 'mutant' | 'signal'>) {
  console.log(`seed ${chosen.seed}`);
  const totals = await campaign({
    ...chosen,
    goals: options,
    first: options.round,
    backups: options.backups,
    slot: options.slot,
    tell: (line) => {
      console.log(line);
    },
  });
  console.log([`seed ${chosen.seed}:`, ...totals.summary].join('\n'));
  return totals;
}

function mixFor({ powerCuts, promotions }: Goals): Mix {
  if (promotions === undefined) return powerCuts === undefined ? 'all' : 'power';
  return powerCuts === undefined ? 'failovers' : 'old-age';
}

async function breakAtRandom(): Promise<number> {
  const signal = interruptible();
  const { seed = Date.now() % 2 ** 31, servers, mix = mixFor(options) } = options;
  const { findings } = await playCampaign({ seed, mix, servers, signal });
  if (signal.aborted) return 130;
  return findings.length === 0 ? 0 : 1;
}

/** @returns 0 if each was found with every seed */
async function findMutants(names: readonly MutantName[]): Promise<number> {
  const signal = interruptible();
  const { seed: first = Date.now() % 2 ** 31, seeds = 1 } = options;
  const lines: string[] = [];
  let missed = 0;
  for (const name of names) {
    const mutant = { name, image: await mutantImage(name) };
    const { mix = mutants[name].mix, servers = mutants[name].servers } = options;
    let found = 0;
    for (let tried = 0; tried < seeds; tried += 1) {
      const seed = (first + tried) % 2 ** 31;
      const { findings, rounds } = await playCampaign({ seed, mix, servers, mutant, signal });
      if (signal.aborted) return 130;
      const [finding] = findings;
      if (finding !== undefined) found += 1;
      lines.push(`  seed ${seed}, round ${rounds}: ${finding ? `${finding.kind}: ${finding.text}` : 'nothing'}`);
    }
    lines.push(`${name} was found with ${found} of ${seeds} seeds`);
    missed += seeds - found;
  }
  console.log(lines.join('\n'));
  return missed === 0 ? 0 : 1;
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

function size(text: string): number {
  if (!/^[135]$/.test(text)) throw new InvalidArgumentError('it must be 1, 3 or 5');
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
