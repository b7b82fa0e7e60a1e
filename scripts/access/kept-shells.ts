/**
 * Runs the commands of `docker exec` through a process that stays in the container. Docker starts three programs for
 * each exec, which cost more than most of our commands, and `start` has some twenty for each server.
 */
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import type { Ended } from '../lib/shell.js';
import type { RunOptions, Transport } from './transport.js';

/**
 * Reads an input and a command, says `+`, runs it, and answers with its status, output and errors. Each part has its
 * length before it. It is written in Perl because every Debian image has perl-base, including those of older servers.
 */
const runner = String.raw`
  use strict; $| = 1;
  sub take { my $bytes = ''; sysread(STDIN, $bytes, $_[0] - length $bytes, length $bytes) or exit while length $bytes < $_[0]; $bytes }
  sub child { fork // die "fork: $!\n" }
  while (1) {
    my ($input, @command) = unpack '(N/a)*', take(unpack 'N', take(4));
    print '+';
    pipe(my $in, my $to_in) && pipe(my $from_out, my $out) && pipe(my $from_err, my $err) or die "pipe: $!\n";
    my $pid = child;
    if (!$pid) {
      open(STDIN, '<&', $in) && open(STDOUT, '>&', $out) && open(STDERR, '>&', $err) && exec { $command[0] } @command;
      print STDERR "$command[0]: $!\n";
      exit 127;
    }
    close $_ for $in, $out, $err;
    my $writer = length $input && (child || do { print $to_in $input; exit });
    close $to_in;
    my ($open, @texts) = ('', '', '');
    my @pipes = ($from_out, $from_err);
    vec($open, fileno $_, 1) = 1 for @pipes;
    my $ended = 0;
    while ($open =~ /[^\0]/) {
      # a child of the command may keep the pipes open; 1 is WNOHANG
      $ended ||= waitpid $pid, 1;
      select(my $ready = $open, undef, undef, $ended ? 0 : 0.2) > 0 or $ended ? last : next;
      for (grep { vec($ready, fileno $pipes[$_], 1) } 0, 1) {
        sysread($pipes[$_], $texts[$_], 65536, length $texts[$_]) or vec($open, fileno $pipes[$_], 1) = 0;
      }
    }
    $ended or waitpid $pid, 0;
    my $status = $? & 127 ? 128 + ($? & 127) : $? >> 8;
    $writer && kill(KILL => $writer) && waitpid $writer, 0;
    print pack 'N/a*', pack '(N/a*)*', $status, @texts;
  }`;

/** What docker exec exits with when it does not know the command's status. */
const unknownStatus = 255;

type Result = Omit<Ended, 'duration'>;

export interface KeptShells extends Transport {
  /** Ends the idle processes. Later commands use docker exec. */
  close(): void;
}

/** Like `plain`. A command that no process has accepted goes that way, so that docker says what is wrong. */
export function keepShells(plain: Transport): KeptShells {
  const idle = new Set<Shell>();
  let isClosed = false;
  const take = (container: string) => {
    const kept = [...idle].find((shell) => shell.container === container);
    if (kept === undefined) return new Shell(container, plain);
    idle.delete(kept);
    return kept;
  };
  const keep = (shell: Shell) => {
    if (isClosed || shell.hasEnded) shell.close();
    else idle.add(shell);
  };
  return {
    ...plain,
    async run(args, options) {
      const [verb, flag, container = '-', ...command] = args;
      const { onOutput, onErrors, detached, deadline } = options;
      const isPlain = isClosed || onOutput !== undefined || onErrors !== undefined || detached === true;
      if (isPlain || verb !== 'exec' || flag !== '--interactive' || container.startsWith('-'))
        return plain.run(args, options);
      const begin = performance.now();
      const shell = take(container);
      const result = await shell.run(command, options);
      keep(shell);
      const spent = performance.now() - begin;
      if (result !== undefined) return { ...result, duration: spent };
      const rest = Math.max(1, Math.ceil(deadline - spent));
      const { exitCode, signal, stdout, stderr, duration } = await plain.run(args, { ...options, deadline: rest });
      return { exitCode, signal, stdout, stderr, duration: spent + duration };
    },
    close() {
      isClosed = true;
      for (const shell of idle) shell.close();
      idle.clear();
    },
  };
}

/** One such process. It runs one command at a time. */
class Shell {
  hasEnded = false;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #ended: Promise<Result>;

  constructor(
    readonly container: string,
    transport: Transport,
  ) {
    const args = ['exec', '--interactive', container, 'perl', '-e', runner];
    const child = transport.spawn(args, { stdio: 'pipe' }) as ChildProcessWithoutNullStreams;
    let stderr = '';
    child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr += text));
    child.stdin.on('error', () => undefined);
    this.#child = child;
    this.#ended = new Promise((resolve) => {
      const end = (exitCode: number | null, signal: NodeJS.Signals | null) => {
        this.hasEnded = true;
        // an interrupted docker exec exits with 0
        resolve({ exitCode: exitCode === 0 ? unknownStatus : exitCode, signal, stdout: '', stderr });
      };
      child.once('close', end).on('error', () => {
        end(unknownStatus, null);
      });
    });
  }

  /** Undefined if the process has ended before it accepted the command. */
  async run(command: readonly string[], { input = '', deadline, end }: RunOptions): Promise<Result | undefined> {
    if (this.hasEnded) return undefined;
    const { stdin, stdout } = this.#child;
    const result = new Promise<Result | undefined>((resolve) => {
      let received = Buffer.alloc(0);
      const isAccepted = () => received.toString('latin1', 0, 1) === '+';
      const onData = (part: Buffer) => {
        received = Buffer.concat([received, part]);
        const [answer] = isAccepted() ? unpack(received.subarray(1)) : [];
        if (answer === undefined) return;
        const [status, output = '', errors = ''] = unpack(answer).map(String);
        finish({ exitCode: Number(status), signal: null, stdout: output, stderr: errors });
      };
      const stop = () => {
        this.close();
        finish({ exitCode: null, signal: 'SIGKILL', stdout: '', stderr: '' });
      };
      const timer = setTimeout(stop, deadline);
      const finish = (value: Result | undefined) => {
        clearTimeout(timer);
        end?.removeEventListener('abort', stop);
        stdout.off('data', onData);
        resolve(value);
      };
      stdout.on('data', onData);
      end?.addEventListener('abort', stop);
      void this.#ended.then((ended) => {
        finish(isAccepted() ? ended : undefined);
      });
    });
    stdin.write(pack([pack([input, ...command].map((text) => Buffer.from(text)))]));
    return result;
  }

  /** The process in the container ends with its input. As with docker exec, a command that has begun goes on. */
  close(): void {
    this.hasEnded = true;
    this.#child.kill('SIGKILL');
    for (const stream of this.#child.stdio) stream?.destroy();
  }
}

function pack(parts: readonly Buffer[]): Buffer {
  return Buffer.concat(
    parts.flatMap((part) => {
      const length = Buffer.alloc(4);
      length.writeUInt32BE(part.length);
      return [length, part];
    }),
  );
}

/** The parts that have arrived whole. */
function unpack(bytes: Buffer): Buffer[] {
  const end = bytes.length < 4 ? Infinity : 4 + bytes.readUInt32BE();
  return end > bytes.length ? [] : [bytes.subarray(4, end), ...unpack(bytes.subarray(end))];
}
