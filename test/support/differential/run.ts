/** Aims the differential test at a cluster that is running, with one seed after the other, until a seed finds a difference. */
import { randomInt } from 'node:crypto';
import { Command } from 'commander';
import { parseSeed } from '../seed.js';
import { compareWithDirect } from './differential.js';

interface Options {
  readonly seed: number;
  readonly minutes: number;
  readonly sessions: number;
  readonly clients: number;
  readonly patience: number;
  readonly history: number;
  readonly state: boolean;
  readonly keepGoing?: true;
}

const program = new Command('node --import tsx test/support/differential/run.ts')
  .argument('<pool>', 'the URL of the pool')
  .argument('<direct>', 'the URL of the session address, with the same role and database')
  .option('--seed <number>', 'the first seed', parseSeed, randomInt(2 ** 30))
  .option('--minutes <number>', 'how long to begin new seeds; 0 runs one seed', Number, 0)
  .option('--sessions <number>', 'the sessions of each seed', Number, 24)
  .option('--clients <number>', 'the sessions that run at once', Number, 6)
  .option('--patience <seconds>', 'how long a client waits for its next answer', Number, 20)
  .option('--history <number>', "how many of a session's last requests a report shows", Number, 16)
  .option('--no-state', 'leave out settings and other session state')
  .option('--keep-going', 'go on after a seed that finds a difference')
  .parse();
const options = program.opts<Options>();
const [pool, direct] = program.args;

const end = Date.now() + options.minutes * 60_000;
const allowed = new Map<string, number>();
let [seed, compared, differences] = [options.seed, 0, 0];
do {
  const outcome = await compareWithDirect({
    pool: { connectionString: pool },
    direct: { connectionString: direct },
    seed: seed++,
    sessions: options.sessions,
    clients: options.clients,
    hasState: options.state,
    deadline: options.patience * 1_000,
    history: options.history,
  });
  for (const difference of outcome.differences) console.info(`${difference}\n`);
  for (const name of outcome.allowed) allowed.set(name, (allowed.get(name) ?? 0) + 1);
  compared += outcome.compared;
  differences += outcome.differences.length;
} while (Date.now() < end && (differences === 0 || options.keepGoing));

for (const [name, count] of allowed) console.info(`allowed ${count} times: ${name}`);
console.info(`seeds ${options.seed} to ${seed - 1}: ${compared} requests compared, ${differences} differences`);
process.exitCode = differences === 0 ? 0 : 1;
