/**
 * Preloaded into every Node process of a command. It appends a line to the file BENCH_SPANS for each hook, synthesis,
 * Terraform and docker that has ended. It watches Node's own interfaces, and so counts alike in every release.
 */
const { ChildProcess } = require('node:child_process');
const { appendFileSync } = require('node:fs');
const { performance } = require('node:perf_hooks');

/** @param {import('./spans.js').Span['kind']} kind @param {number} from */
function note(kind, from) {
  appendFileSync(process.env['BENCH_SPANS'] ?? '', `${JSON.stringify({ kind, from, to: Date.now() })}\n`);
}

const script = process.argv[1] ?? '';
if (script.endsWith('hooks/run.mjs')) process.once('exit', () => note('hook', performance.timeOrigin));
if (script.endsWith('synth.mjs')) process.once('exit', () => note('synthesis', performance.timeOrigin));

const spawn = /** @type {(...args: unknown[]) => unknown} */ (Reflect.get(ChildProcess.prototype, 'spawn'));

/** @this {ChildProcess} @param {unknown[]} args */
function watched(...args) {
  const from = Date.now();
  const result = spawn.apply(this, args);
  // also as a command in the script of a shell
  const program = /(?:^|; ?(?:exec )?)(?:\S*\/)?(docker|terraform|tofu) /.exec(this.spawnargs.join(' '))?.[1];
  if (program !== undefined) this.once('exit', () => note(program === 'docker' ? 'docker' : 'terraform', from));
  return result;
}

Reflect.set(ChildProcess.prototype, 'spawn', watched);
