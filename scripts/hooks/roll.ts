/** Roll runs before a container of a running cluster is replaced. It lets only one server stop at a time. */
import { main } from '../lib/command.js';
import { roll } from '../operations/roll.js';

await main(async () => roll(process.env));
