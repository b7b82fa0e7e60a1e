# usage: role-keys.pl <host[:port]>
# Prints the key, secret and token of the machine's role, from a metadata service that speaks IMDSv2. The image has
# neither curl nor more of Perl than its base.
use strict;
use IO::Socket::INET;

my ($service) = @ARGV;
my $roles = '/latest/meta-data/iam/security-credentials/';
my $unreachable = 'correct backup.s3.metadataService. A container on a bridge needs a hop limit of 2';

sub fail {
  print STDERR "ERROR: the metadata service at $service $_[0]\n";
  exit 1;
}

sub ask {
  my ($method, $path, $header, $attempt) = @_;
  my $socket = IO::Socket::INET->new($service =~ /:/ ? $service : "$service:80") or fail("cannot be reached ($@); $unreachable");
  print $socket "$method $path HTTP/1.0\r\nHost: $service\r\nContent-Length: 0\r\n$header\r\n\r\n";
  my ($status, $body) = join('', <$socket>) =~ m{\AHTTP/\S+ (\d+).*?\r\n\r\n(.*)}s;
  if (($status == 429 || $status >= 500) && ++$attempt < 4) { # the service throttles
    select(undef, undef, undef, 0.2 * $attempt);
    return ask($method, $path, $header, $attempt);
  }
  fail('knows no role of this machine; give it one that may use the bucket') if $status == 404 && $path eq $roles;
  fail("answers $path with status " . ($status // 'none') . '; correct backup.s3.metadataService') if $status != 200;
  return $body;
}

$SIG{ALRM} = sub { fail("does not answer within 10 s; $unreachable") };
alarm 10;
my $session = 'X-aws-ec2-metadata-token: ' . ask('PUT', '/latest/api/token', 'X-aws-ec2-metadata-token-ttl-seconds: 60');
my ($role) = split ' ', ask('GET', $roles, $session);
my $json = ask('GET', "$roles$role", $session) =~ s{\\/}{/}gr;
my @keys = map { $json =~ /"$_"\s*:\s*"([^"\s]+)"/ ? $1 : fail("has no $_ for role $role; see that the machine may assume it") }
  qw(AccessKeyId SecretAccessKey Token);
print "@keys\n";
