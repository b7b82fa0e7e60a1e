# usage: info-text.pl <file
# Prints the text whose SHA-1 is the backrest-checksum of a manifest, an archive.info or a backup.info: the sections
# and their other keys as one JSON object.
use strict;

my %escapes = ('"' => '"', '\\' => '\\', "\b" => 'b', "\f" => 'f', "\r" => 'r', "\t" => 't');
my ($section, $printed) = ('', undef);
print '{';
while (my $line = <STDIN>) {
  chomp $line;
  next if $line eq '';
  if ($line =~ /^\[(.*)\]$/) {
    $section = $1;
    next;
  }
  # The name of a file or a database may have an equals sign. Its value is an object.
  my ($key, $value) = $line =~ /^(.*)=(\{(?:"[a-z-]+":.*)?\})$/ ? ($1, $2) : split(/=/, $line, 2);
  next if $section eq 'backrest' && $key eq 'backrest-checksum';
  $key =~ s/(["\\\x08\f\r\t])/\\$escapes{$1}/g;
  print !defined $printed ? "\"$section\":{" : $printed ne $section ? "},\"$section\":{" : ',', "\"$key\":$value";
  $printed = $section;
}
print '}}';
