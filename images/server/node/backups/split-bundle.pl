# usage: split-bundle.pl <directory> <bundle 3<parts
# Writes parts of a bundle into files whose names sort as the parts do, so that one sha1sum can check them all. The parts
# are given as offset:length, ascending and separated by commas. Those of a bundle that is cut come out too short.
use strict;

my ($directory) = @ARGV;
open(my $parts, '<&=', 3) or die "the parts cannot be read: $!\n";
binmode STDIN;
my ($position, $number) = (0, 0);
for (split /,/, <$parts>) {
  my ($offset, $length) = /(\d+):(\d+)/;
  defined read(STDIN, my $skipped, $offset - $position) or die "the bundle cannot be read: $!\n";
  defined read(STDIN, my $part, $length) or die "the bundle cannot be read: $!\n";
  $position = $offset + $length;
  my $path = sprintf('%s/%09d', $directory, $number++);
  my $file;
  open($file, '>:raw', $path) && print($file $part) && close($file) or die "$path cannot be written: $!\n";
}
