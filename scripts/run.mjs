/** `node scripts/run.mjs <command> [arguments]`: the command line without the launcher's setup. */
import { launch } from './lib/launch.mjs';

await launch('cli', 'cli');
