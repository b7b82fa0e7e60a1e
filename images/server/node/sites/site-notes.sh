# shellcheck shell=bash
#
# What a cluster tells its standby clusters through the S3 store, in files beside its archive (docs/internals/interfaces.md).
# They only inform, so a write that fails stops nothing.

readonly site_round_seconds=15
readonly note_seconds=5 # a change of the backup settings, or a destroy, waits no longer
readonly outlived_seconds=120 # a primary goes on for a moment after the note of another server, or of a destroy

# watch_site: a child of the entry point. It has a process of its own, because a backup may take hours.
watch_site() {
  local next_sign=0
  trap - ERR EXIT TERM
  open_idle_pipe
  while true; do
    tick "$site_round_seconds"
    has_s3_store || continue
    (heed_fence "$site_round_seconds") || true
    clock
    ((now < next_sign)) || ! show_life || next_sign=$((now + 50000))
  done
}

# show_life: an idle primary archives no WAL, so only this tells it from a dead one.
show_life() {
  is_primary && beside_archive "$store_dir" "$site_round_seconds" repo-put "$(archive_name).alive" <<<'' &>/dev/null
}

# command_end_archive <reason>: never fails, because the store may be why the archive ends.
command_end_archive() {
  has_s3_store || return 0
  beside_archive "$store_dir" "$note_seconds" repo-put "$(archive_name).ended" <<<"$1" &>/dev/null ||
    note "the note that archive $(archive_name) gets no more WAL could not be written to the backup store; a standby cluster that follows this archive may notice that only after ten minutes without a sign of life"
}

# read_source_notes: for the fetcher. Keeps `<time of the last sign of life or -> [reason [name]]`. What cannot be read
# leaves the last reading.
read_source_notes() {
  local archive listing kind time text ending=''
  local -A times=()
  archive="$(store_option "$restore_dir/store" path)" archive="${archive##*/}"
  listing="$(beside_source repo-ls --output=json --filter="^${archive}[.][a-z]+\$" | file_times)" || return
  while read -r kind time; do
    [[ -z "$kind" ]] || times["${kind##*.}"]="$time"
  done <<<"$listing"
  # a change that was given up has left its note
  ((${times[alive]:-0} <= ${times[ended]:-0} + outlived_seconds)) || unset 'times[ended]'
  for kind in demoted fenced ended; do
    [[ -z "$ending" && -n "${times[$kind]:-}" ]] || continue
    text="$(beside_source repo-get "$archive.$kind")" || return
    ending="$(ending_in "$kind" "$text")"
  done
  atomic_write "$restore_dir/notes" "${times[alive]:--} $ending"
}

beside_source() {
  beside_archive "$restore_dir/store" 10 "$@" </dev/null 2>/dev/null
}

# ending_in <kind of file> <its text>: anyone with the store's keys can write that, and it goes to terminals.
ending_in() {
  local text="$2"
  [[ -n "$text" ]] || return 0
  if [[ "$1" == fenced ]]; then
    is_fence "$restore_dir/store" "$text" || return 0
    text="${text%% *}"
  fi
  [[ "$1" == ended ]] || text="$1 $text"
  [[ "$text" =~ ^[a-z]{1,20}(\ [a-z0-9-]{1,100})?$ ]] && printf '%s' "$text" || printf 'unknown'
}

# add_source_notes: to the `facts` of read_follow_status.
add_source_notes() {
  local alive reason name
  read -r alive reason name <<<"$(read_line "$follow_work_dir/notes")"
  facts+=(['ended']="$reason" ['successor']="$name")
  [[ ! "$alive" =~ ^[0-9]+$ ]] || facts['silence']=$((EPOCHSECONDS > alive ? EPOCHSECONDS - alive : 0))
}
