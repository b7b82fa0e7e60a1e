# link-relations.pl <old data directory> <new data directory>
#
# Links a standby's files of the relations on standard input, each a line `base/<database>/<file number>`. Its forks and
# segments need not be those of the primary. An unlogged relation has only its init fork, which pg_upgrade makes again.
use strict;
use warnings;

my ($old, $new) = @ARGV;
my %wanted;
while (my $line = <STDIN>) {
    $line =~ m{^(base/\d+)/(\d+)$} or die "no relation: $line";
    $wanted{$1}{$2} = 1;
}

sub files_of {
    my ($directory, $relations) = @_;
    opendir(my $entries, $directory) or die "$directory: $!\n";
    return grep { /^(\d+)(_fsm|_vm)?(\.\d+)?$/ && $relations->{$1} } readdir($entries);
}

while (my ($database, $relations) = each %wanted) {
    for my $file (files_of("$new/$database", $relations)) {
        unlink("$new/$database/$file") or die "$new/$database/$file: $!\n";
    }
    for my $file (files_of("$old/$database", $relations)) {
        link("$old/$database/$file", "$new/$database/$file") or die "$new/$database/$file: $!\n";
    }
    for my $relation (keys %$relations) {
        -e "$new/$database/$relation" or -e "$new/$database/${relation}_init" or die "this server lacks the file $database/$relation\n";
    }
}
