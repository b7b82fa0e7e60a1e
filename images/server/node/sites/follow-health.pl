#!/usr/bin/perl
#
# follow-health.pl <address:port> <path of pgraft-node>: the health checks and metrics of a standby cluster's server, which
# runs without pgraft (docs/reference/health.md). Each request gets a process, so that a slow client holds up no other.
use strict;
use warnings;
use IO::Socket::INET;
use POSIX 'WNOHANG';

my ($address, $node) = @ARGV;
my $takeover_metrics = ($ENV{PGRAFT_ROOT} // '') . '/var/run/postgresql/takeover/metrics';    # takeover.sh
my $most_clients = 16;
my %reasons = (200 => 'OK', 400 => 'Bad Request', 405 => 'Method Not Allowed', 503 => 'Service Unavailable');

my $listener = IO::Socket::INET->new(LocalAddr => $address, Listen => 64, ReuseAddr => 1)
  or die "follow-health.pl: cannot listen at $address: $@\n";
my $clients = 0;
while (1) {
  my $client = $listener->accept or next;
  $clients-- while waitpid(-1, $clients < $most_clients ? WNOHANG : 0) > 0;
  my $child = fork // next;
  if ($child == 0) {
    close $listener;
    alarm 10;
    serve($client);
    exit 0;
  }
  $clients++;
}

sub serve {
  my ($client) = @_;
  my $request = '';
  until ($request =~ /\n\r?\n/ || length $request > 8192) {
    sysread($client, $request, 1024, length $request) or return;
  }
  my ($method, $path, $query) = $request =~ m{^(\w+) (/[^?\s]*)\??(\S*) HTTP/1};
  my ($code, $body) = !defined $method ? 400 : $method =~ /^(GET|HEAD|OPTIONS)$/ ? answer($path, $query) : 405;
  my $type = defined $body ? 'text/plain; version=0.0.4' : 'application/json';
  $body //= qq({"role":"replica","pgraft":{"standby_cluster":true}}\n);
  print $client "HTTP/1.1 $code $reasons{$code}\r\nContent-Type: $type\r\nContent-Length: ", length $body,
    "\r\nConnection: close\r\n\r\n", ($method // '') =~ /^(HEAD|OPTIONS)$/ ? '' : $body;
}

# No primary is known here and nothing streams, so a check that asks for either fails.
sub answer {
  my ($path, $query) = @_;
  return 200 if $path eq '/liveness';
  if ($path eq '/metrics') {
    my $metrics = `$node follow metrics`;
    return 503 if $? != 0;
    if (open my $file, '<', $takeover_metrics) { $metrics .= join '', <$file> }
    return (200, $metrics);
  }
  return 503 if $path !~ m{^/(health|replica|read-only)$} || $query =~ /\b(lag|replication_state)=/;
  return system("$node health 2>/dev/null") == 0 ? 200 : 503;
}
