/** Brings dist/lib of a checkout up to date, for library.cjs. */
import { ensureBuilt } from './dist.mjs';
import { ensureDependencies } from './packages.mjs';

await ensureDependencies((line) => console.error(line));
await ensureBuilt('lib');
