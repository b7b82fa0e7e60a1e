/** A server's PostgreSQL through its container, where the superuser needs no password. */
import { spawn } from 'node:child_process';
import { Duplex } from 'node:stream';

const socketPath = '/var/run/postgresql/.s.PGSQL.5432';

/**
 * Copies standard input to the socket in one process, and the socket to standard output in the other, so that neither way waits for the other.
 * In Perl, of which every Debian has the base: servers of older versions have it, too.
 */
const relay = String.raw`
  use strict; use Socket;
  my $server;
  socket($server, PF_UNIX, SOCK_STREAM, 0) && connect($server, sockaddr_un($ARGV[0])) or die "$ARGV[0]: $!\n";
  my $sender = fork // die "fork: $!\n";
  my ($from, $to) = $sender ? ($server, \*STDOUT) : (\*STDIN, $server);
  while (sysread($from, my $bytes, 65536)) {
    while (length $bytes) { substr($bytes, 0, syswrite($to, $bytes) // last) = '' }
  }
  $sender ? kill(TERM => $sender) : shutdown($server, 1);`;

/**
 * What a `pg.Client` takes for its socket; it is connected where its user (postgres, in the container) is asked for no password.
 *
 * It ends when it is destroyed, or when either side has gone away: what docker said then is its error.
 */
export function streamInto(container: string): Duplex {
  const child = spawn('docker', ['exec', '--interactive', container, 'perl', '-e', relay, socketPath]);
  const stream = Duplex.from({ writable: child.stdin, readable: child.stdout });
  const said: string[] = [];
  child.stderr.setEncoding('utf8').on('data', (text: string) => said.push(text));
  child.once('error', (error) => stream.destroy(error));
  child.once('close', (status) => {
    stream.destroy(status === 0 ? undefined : new Error(`docker exec ${container}: ${said.join('').trim()}`));
  });
  stream.once('close', () => child.kill());
  // what the client also does with a socket
  return Object.assign(stream, {
    setNoDelay: () => stream,
    setKeepAlive: () => stream,
    ref: () => stream,
    unref: () => stream,
    connect: () => {
      child.once('spawn', () => stream.emit('connect'));
      return stream;
    },
  });
}
