/**
 * Preloaded into every Node process of a command: appends a line for each request to the file BENCH_REQUESTS, at once,
 * since a process may be killed. It watches Node's own interfaces, and so counts alike in every version of the product.
 */
const { Buffer } = require('node:buffer');
const { ChildProcess } = require('node:child_process');
const { subscribe } = require('node:diagnostics_channel');
const { appendFileSync } = require('node:fs');
const { Socket } = require('node:net');

/** What PostgreSQL's protocol has after the length of a message without a type. */
const [startupCode, tlsCode] = [196_608, 80_877_103];

/** @param {import('./count.js').Way} way */
function note(way) {
  appendFileSync(process.env['BENCH_REQUESTS'] ?? '', `${way}\n`);
}

/**
 * Calls `watch` after each call of the method, with its object and its first argument.
 *
 * @template {object} T @param {T} owner @param {string} name @param {(self: T, first: unknown) => void} watch
 */
function after(owner, name, watch) {
  const method = /** @type {(...args: unknown[]) => unknown} */ (Reflect.get(owner, name));
  /** @this {T} @param {unknown[]} args */
  function watched(...args) {
    const result = method.apply(this, args);
    watch(this, args[0]);
    return result;
  }
  Reflect.set(owner, name, watched);
}

after(ChildProcess.prototype, 'spawn', ({ spawnargs, stdin }) => {
  const line = spawnargs.join(' ');
  // also as a command of a shell's script
  const program = /(?:^|^\S*sh -c |[;|] *)(?:exec )?(?:\S*\/)?(docker|ssh) /.exec(line)?.[1];
  if (program !== 'docker' && program !== 'ssh') return;
  note(program);
  // the Perl program that stays in a container gets each command in one write
  if (line.includes('sub take') && stdin !== null)
    after(stdin, 'write', () => {
      note('kept shell');
    });
});

for (const channel of ['http.client.request.start', 'undici:request:create'])
  subscribe(channel, () => {
    note('HTTP');
  });

// TLS and the pipes of child processes are such sockets too
after(Socket.prototype, 'write', (_, bytes) => {
  if (!Buffer.isBuffer(bytes) || bytes.length < 8) return;
  const isQueryOrParse = ['Q', 'P'].includes(bytes.toString('latin1', 0, 1));
  if (isQueryOrParse && bytes.readUInt32BE(1) === bytes.length - 1) note('statement');
  if (bytes.readUInt32BE(0) !== bytes.length) return;
  if (bytes.readUInt32BE(4) === startupCode) note('login');
  if (bytes.readUInt32BE(4) === tlsCode) note('TLS handshake');
});
