/** Starts keep-lock.ts. */
import { launch } from '../../lib/launch.mjs';

await launch('cli', 'keep-lock');
