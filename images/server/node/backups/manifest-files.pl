# usage: manifest-files.pl <backup> <manifest
# Prints a line for each file in the store that a restore of the backup reads, also those of earlier backups. The fields
# are separated by tabs, and the last is the path, which begins with the name of the backup that wrote the file:
#   file    <bytes> <SHA-1>     <length>            <path>
#   bundle  <bytes> <SHA-1,...> <offset:length,...> <path>   the parts of it that this backup needs
# <bytes> is how much the backup needs of the stored file. The sums and lengths are those of what is stored, after
# compression and encryption. An empty file is restored without the store.
use strict;

my ($backup) = @ARGV;
my ($section, %bundles) = ('');
while (my $line = <STDIN>) {
  chomp $line;
  $section = $1 if $line =~ /^\[(.*)\]$/;
  my ($name, $json) = $line =~ /^(.*)=\{(.*)\}$/;
  next if $section ne 'target:file' || !defined $name;
  my %file = $json =~ /"([a-z-]+)":"?([\w-]+)/g;
  next if $file{size} == 0;
  my $owner = $file{reference} // $backup;
  my $bytes = $file{'repo-size'} // $file{size};
  if ($file{bni}) {
    push @{ $bundles{"$owner/bundle/$file{bni}"} }, [ $file{bno} // 0, $bytes, $file{rck} ];
  } else {
    print join("\t", 'file', $bytes, $file{rck}, $bytes, "$owner/$name.lz4"), "\n";
  }
}
for my $path (sort keys %bundles) {
  my @parts = sort { $a->[0] <=> $b->[0] } @{ $bundles{$path} };
  my $bytes = 0;
  $bytes += $_->[1] for @parts;
  print join("\t", 'bundle', $bytes, join(',', map { $_->[2] } @parts), join(',', map {"$_->[0]:$_->[1]"} @parts), $path), "\n";
}
close STDOUT or die "the list cannot be written: $!\n";
