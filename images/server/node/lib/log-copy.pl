# usage: log-copy.pl <log file> <offset> <directory> <name of this run>
# Copies what the log file gains after the offset to <directory>/<name>-<number>.log, until SIGTERM. It reads the file,
# not the pipe, so no writer waits for it (R36). It never syncs, and never creates the directory's parent.
use strict;
use Fcntl;

my ($source, $offset, $directory, $run) = @ARGV;
my $megabyte = 1024 * 1024;
my ($copy_limit, $file_limit, $backlog_limit, $round_limit) = map { $_ * $megabyte } 8, 1, 4, 0.5;
my $least_weight = 64 * 1024; # of a file, which bounds their number
my $round_seconds = 0.25;
# The largest and the smallest reserve of disk.sh.
my ($tight, $full) = map { $_ * $megabyte } 512, 128;

my $parent = $directory =~ s{/[^/]+$}{}r;
my $unfinished = "$directory/unfinished"; # exists from a run's start until it has copied its last line
my $number = 1;
my $last_read = '';   # the bytes before the offset, by which a rotation shows
my $is_in_line = 0;   # the offset is in a line whose beginning was dropped
my $gap = '';         # a note that has to precede the next lines
my $noted_room = 'ample';
my ($free, $measured_at);

sub note {
  my ($second, $minute, $hour, $day, $month, $year) = gmtime;
  return sprintf "%d-%02d-%02d %02d:%02d:%02d UTC pgraft-node: the copy of the log %s\n",
    $year + 1900, $month + 1, $day, $hour, $minute, $second, $_[0];
}

# The oldest first.
sub files {
  opendir(my $listing, $directory) or return;
  return map { "$directory/$_" } sort grep { /^\d+-\d+\.log$/ } readdir $listing;
}

# Writes all of the text, or none.
sub append {
  my ($path, $text) = @_;
  mkdir $directory, 0700;
  sysopen(my $file, $path, O_WRONLY | O_APPEND | O_CREAT, 0600) or return 0;
  my $size = -s $file || 0;
  return 1 if (syswrite($file, $text) // -1) == length $text;
  truncate $file, $size;
  return 0;
}

# Removes the oldest files, until a whole new one fits.
sub make_room {
  my $total = $file_limit;
  for my $path (reverse files()) {
    my $size = -s $path || 0;
    $total += $size > $least_weight ? $size : $least_weight;
    unlink $path if $total > $copy_limit;
  }
}

sub current_file { sprintf '%s/%s-%08d.log', $directory, $run, $number }

sub keep {
  my ($text) = @_;
  $number++ if (-s current_file() || 0) + length $text > $file_limit;
  make_room() unless -e current_file();
  return append(current_file(), $text);
}

# Returns ample, tight or full; nothing if the disk cannot be asked.
sub room {
  my ($seconds) = @_;
  if (!defined $free || abs(time - $measured_at) >= $seconds) {
    undef $free;
    open(my $answer, '-|', 'stat', '--file-system', '--format', '%a %S', $parent) or return;
    my ($blocks, $size) = join('', <$answer>) =~ /^(\d+) (\d+)$/ or return;
    ($free, $measured_at) = ($blocks * $size, time);
  }
  return $free < $full ? 'full' : $free < $tight ? 'tight' : 'ample';
}

sub read_at {
  my ($log, $from, $length) = @_;
  my $text = '';
  sysread($log, $text, $length) if sysseek($log, $from, 0);
  return $text;
}

sub move_to {
  my ($log, $to) = @_;
  my $length = $to < 256 ? $to : 256;
  ($offset, $last_read) = ($to, read_at($log, $to - $length, $length));
}

sub skip_to {
  move_to(@_);
  $is_in_line = $last_read =~ /[^\n]\z/;
}

sub drop_for_room {
  my ($room) = @_;
  return if $noted_room eq $room || $noted_room eq 'full';
  unlink files() if $room eq 'full';
  my $text = $room eq 'full'
    ? 'was removed, and drops lines from here on: the disk has less than 128 MB free'
    : 'drops lines from here on: the disk has less than 512 MB free';
  $noted_room = $room if $free >= $megabyte && keep(note($text));
}

# The run before was killed, or its disk was too slow at the end.
sub begin_run {
  my $last = (files())[-1];
  if (-e $unfinished && defined $last) {
    append($last, note('may have dropped lines here: it was interrupted')) or return 0;
  }
  return append($unfinished, '');
}

my $has_begun = 0;

# Returns done if no whole line is left, more after some progress, and failed otherwise.
sub copy_round {
  -d $parent && open(my $log, '<:raw', $source) or return 'failed';
  my $size = -s $log || 0;
  if ($size < $offset || read_at($log, $offset - length $last_read, length $last_read) ne $last_read) {
    $gap = note('may have dropped lines here: the log file was rotated');
    skip_to($log, 0);
  }
  my $room = room($size > $offset ? 1 : 10) // return 'failed';
  if ($room ne 'ample') {
    drop_for_room($room);
    skip_to($log, $size);
    return 'done';
  }
  $has_begun ||= begin_run() or return 'failed';
  if ($noted_room ne 'ample') {
    $gap = note('has dropped lines up to here: the disk had too little room');
    $noted_room = 'ample';
  }
  if ($size - $offset > $backlog_limit) {
    $gap = note('has dropped lines here: they came faster than it could write them');
    skip_to($log, $size - $backlog_limit);
  }
  my $text = read_at($log, $offset, $round_limit);
  my $length = rindex($text, "\n") + 1 || (length $text == $round_limit ? $round_limit : 0);
  return 'done' if $length == 0;
  my $lines = substr($text, 0, $length) =~ s/(?<!\n)\z/\n/r; # a line that is longer than a round is split
  $lines =~ s/.*\n// if $is_in_line;
  keep($gap . $lines) or return 'failed';
  ($gap, $is_in_line) = ('', 0);
  move_to($log, $offset + $length);
  return 'more';
}

my $is_ending = 0;
$SIG{TERM} = sub { $is_ending = 1 };
until ($is_ending) {
  copy_round();
  select(undef, undef, undef, $round_seconds) unless $is_ending;
}
my $result;
do { $result = copy_round() } while $result eq 'more';
unlink $unfinished if $has_begun && $result eq 'done';
