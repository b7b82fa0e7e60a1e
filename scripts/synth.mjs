/** What `cdktf` runs, as cdktf.json has it: main.ts, compiled. */
import { launch } from './lib/launch.mjs';

await launch('app', 'main');
