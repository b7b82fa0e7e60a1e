/** Connects to a Unix socket inside a container, where PostgreSQL's superuser and PgBouncer's console need no password. */
import { Duplex } from 'node:stream';
import { portsInside } from '../../cluster/endpoints.js';
import { collectErrors } from '../lib/child-errors.js';
import type { Engine } from './engine.js';

const socketStem = '/var/run/postgresql/.s.PGSQL.';

/**
 * Relays stdin and stdout to the socket, with one process per direction so that neither blocks the other. It is written
 * in Perl because every Debian image has perl-base, including those of older servers.
 */
const relay = String.raw`
  use strict; use Socket;
  my $server;
  my $path = $ARGV[2] // $ARGV[0] . ($ENV{PGPORT} || $ARGV[1]);
  my $place = $path =~ /^\d+$/ ? pack_sockaddr_in($path, INADDR_LOOPBACK) : pack_sockaddr_un($path);
  socket($server, sockaddr_family($place), SOCK_STREAM, 0) && connect($server, $place) or die "$path: $!\n";
  my $sender = fork // die "fork: $!\n";
  my ($from, $to) = $sender ? ($server, \*STDOUT) : (\*STDIN, $server);
  while (sysread($from, my $bytes, 65536)) {
    while (length $bytes) { substr($bytes, 0, syswrite($to, $bytes) // last) = '' }
  }
  $sender ? kill(TERM => $sender) : shutdown($server, 1);`;

/**
 * Returns a stream that `pg.Client` can use as its socket. It connects as the container's postgres user.
 *
 * The stream closes when it is destroyed or either side exits. If docker fails, its stderr becomes the error.
 *
 * @param socket its path, or a port of the container's loopback. @default - PostgreSQL's
 */
export function streamInto(container: string, engine: Engine, socket?: string): Duplex {
  const perl = [
    'perl',
    '-e',
    relay,
    socketStem,
    String(portsInside.postgres),
    ...(socket === undefined ? [] : [socket]),
  ];
  const child = engine.spawn(['exec', '--interactive', container, ...perl]);
  const stream = Duplex.from({ writable: child.stdin, readable: child.stdout });
  const errors = collectErrors(child);
  child.once('error', (error) => stream.destroy(error));
  child.once('close', (status) => {
    stream.destroy(status === 0 ? undefined : new Error(`docker exec ${container}: ${errors()}`));
  });
  stream.once('close', () => child.kill());
  // The other net.Socket methods that pg calls.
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
