/** synth.mjs as an early process. Loading CDKTF takes longer than the synthesis. */
import { awaitBegin } from './lib/early-process.mjs';

// main.ts loads them again, and so reports a failure
const [mayBegin] = await Promise.all([
  awaitBegin(),
  import('@cdktf/provider-docker/lib/provider/index.js').catch(() => undefined),
  import('cdktf').catch(() => undefined),
]);
if (mayBegin) await import('./synth.mjs');
