# shellcheck shell=bash
#
# Reinit: a server whose data is lost or damaged copies that of the confirmed primary, under a new incarnation. It does
# not vote until it is added again (R4). The old data is kept until the copy is finished, unless it has to make room
# (R31). Its incarnation is removed first, so that it is never started after an interruption.

# reinit_data: called by the main loop. A bootstrap request takes precedence.
reinit_data() {
  note "this server takes the primary's data as a new copy, as soon as a primary answers: $loss_reason"
  show_search
  while ((!stopping)) && [[ "$loss" == clone && ! -s "$last_resort_file" ]] && ! has_version_changed; do
    run_step reinit_step
    if ((!stopping && child_status == status_foreign)); then
      wait_refused "$(step_failure)"
    elif ((!stopping && child_status != 0)); then
      set_phase waiting "$(step_failure)"
      pause_for 2000
    fi
    find_loss
  done
}

show_search() {
  set_phase waiting "$loss_reason: waits for a confirmed primary, to copy its data" searching
}

# reinit_step: returns without a change if another request arrives while it waits for a primary.
reinit_step() {
  local copy_end
  lock_data
  if ! is_copy_finished; then
    await_any_primary || return 0
    expect_own_cluster
    take_version_of_primary
    ! has_version_changed || return 0
    if ! has_begun_reinit || ! has_finished_copy; then
      copy_for_reinit
      await_any_primary || return 0 # confirm it again just before the exchange (R7)
    fi
    expect_usable_copy
    copy_line "$next_incarnation_file" "$copy_dir/pgraft.incarnation"
    take_copy
  fi
  finish_reinit
}

# take_version_of_primary: a volume without data does not tell which of the image's versions its cluster runs.
take_version_of_primary() {
  local version
  ((PG_MAJOR > former_major)) && ! has_data || return 0
  version="$(query_member "$primary_host" "$primary_port" 'SHOW server_version_num')" ||
    fail "$primary_host:$primary_port does not tell its version; it is asked again"
  if ((version / 10000 == former_major)); then
    make_private_directory "$volume_dir/$former_major"
  else
    retire_former_version "it has no data, and the primary runs PostgreSQL $((version / 10000))"
    remove_retired_version
  fi
}

# copy_for_reinit: a copy from before the reinit may have the very damage that it is to repair.
copy_for_reinit() {
  local lack confirmed="$primary_flush"
  remove_unused_data "$new_data_dir" # of an interrupted attempt
  remove_copy 'it was made before this reinit'
  expect_no_copy_pause "$primary_host" "$primary_port"
  lack="$(lack_of_room "$primary_host" "$primary_port")" || exit 1
  if [[ -n "$lack" ]]; then
    expect_room_in_place "$primary_host" "$primary_port"
    find_primary || fail "no confirmed primary answers any more; the copy begins once one does"
    ! has_data || expect_dispensable "$confirmed"
  fi
  set_phase cloning "$(copying "$primary_host" "$primary_port"), primary of term $primary_term ($loss_reason)" copying
  begin_reinit
  if [[ -n "$lack" ]] && has_data; then
    remove_data 'there is no space for a copy beside the old data'
  fi
  copy_data "$primary_host" "$primary_port"
  keep_copy "$primary_term"
}

has_begun_reinit() {
  [[ -s "$next_incarnation_file" && ! -e "$incarnation_file" ]] && ! reinit_requested
}

# is_copy_finished: the incarnation is the last file written to the copy.
is_copy_finished() {
  local next
  next="$(read_line "$next_incarnation_file")" || fail_on_disk "$next_incarnation_file cannot be read"
  [[ -n "$next" && "$next" == "$(read_line "$new_data_dir/pgraft.incarnation")" ]]
}

# await_any_primary: false if another request arrives first.
await_any_primary() {
  rejoin=([host]=- [port]=0 [term]=0)
  until find_primary; do
    [[ ! -s "$request_file" && ! -f "$token_file" && ! -s "$last_resort_file" ]] || return 1
    show_search
    pause_for 200
  done
}

expect_own_cluster() {
  local own
  own="$(own_system_identifier)"
  [[ -z "$own" || "$primary_system" == "$own" ]] ||
    refuse "the data here had system identifier $own, the primary at $primary_host:$primary_port has $primary_system: \
they are of different clusters; nothing was changed: give this server a volume of the primary's cluster"
}

# begin_reinit: from here on the old data is never started, and the old Raft state never votes.
begin_reinit() {
  local new_id
  keep_system_identifier
  begin_new_data
  if [[ -d "$data_dir" ]]; then
    durable_remove "$data_incarnation_file"
  fi
  forget_raft_state "$loss_reason"
  durable_remove "$rejoin_file"
  durable_remove "$reinit_file"
}

finish_reinit() {
  retire_data 'the finished copy of a reinit takes its place'
  install_data "$new_data_dir" "$major"
  finish_adoption
  remove_retired_data_later
  note "the data is a new copy of the primary's, and this server now waits to be added to the cluster"
}

# command_reinit [in-place]: asks the main loop for a reinit, unless that would do more harm than the damaged data.
command_reinit() {
  local word="${1:-}" foreign
  [[ -z "$word" || "$word" == in-place ]] || fail "'$word' is not the word in-place; give that, or nothing"
  has_intact_secrets || fail "this node has no secrets, or damaged ones; run npm start, which sends them again"
  ! is_superseded || fail "$superseded_advice"
  has_data || fail "there is no data in $data_dir, so no reinit is needed: the server copies the primary's data once a primary answers"
  foreign="$(foreign_data)" || fail "the system identifier of the data cannot be checked; nothing was changed: look at the volume's disk"
  [[ -z "$foreign" ]] || fail "the data in $data_dir is of another cluster (system identifier $foreign); $foreign_data_remedy"
  expect_no_primary_here
  expect_primary
  if [[ -n "$word" ]] && awaits_permission; then
    allow_in_place
    return
  fi
  expect_room_for_reinit "$word"
  expect_majority_of_others
  [[ -z "$word" ]] || : >"$in_place_file"
  ask_loop "$reinit_file" 'asked for'
}

# awaits_permission: the main loop wants a clone, and has named this command. A rewind is no new copy.
awaits_permission() {
  [[ -e "$only_copy_file" ]]
}

# allow_in_place: for the clone that waits already. A rejoin keeps its Raft membership, so it needs no majority of others.
allow_in_place() {
  local lack
  lack="$(lack_of_room "$primary_host" "$primary_port" "$(size_of "$data_dir")")" || exit 1
  [[ -z "$lack" ]] || fail "$lack; nothing was changed"
  : >"$in_place_file"
  if ! awaits_permission && ! rejoin_working; then # the start that would have removed the file may be over
    rm -f "$in_place_file"
    fail "this server no longer waits for a copy; nothing was changed: see npm run status"
  fi
}

# expect_room_for_reinit <in-place, or nothing>
expect_room_for_reinit() {
  local lack
  lack="$(lack_of_room "$primary_host" "$primary_port")" || exit 1
  [[ -n "$lack" ]] || return 0
  lack="$(lack_of_room "$primary_host" "$primary_port" "$(size_of "$data_dir")")" || exit 1
  [[ -z "$lack" ]] || fail "$lack; nothing was changed"
  [[ -n "$1" ]] || has_other_copy "$primary_flush" || fail "$(only_copy_advice); nothing was changed"
}

expect_no_primary_here() {
  postgresql_runs || return 0
  [[ "$(try_local_query "SELECT role FROM pgraft_get_cluster_status()")" != primary ]] ||
    fail "this server is the primary; let another one take over first (npm run switchover), nothing was changed"
}

readonly voters_without_this="
  SELECT count(*) FILTER (WHERE node_id <> ${PGRAFT_NODE_ID:-0} AND state IN ('leader', 'follower')), count(*)
  FROM pgraft_get_nodes() WHERE voter"

# expect_primary: sets what find_primary sets.
expect_primary() {
  local -A rejoin=([host]=- [port]=0 [term]=0)
  find_primary || fail "no confirmed primary answers, so there is nothing to copy; nothing was changed: look at the other servers"
}

# expect_majority_of_others: asks the confirmed primary whether the other voters form a majority. Only they can add this
# server again.
expect_majority_of_others() {
  local answer others voters
  answer="$(query_member "$primary_host" "$primary_port" "$voters_without_this" 2>/dev/null)" || answer=''
  [[ "$answer" =~ ^([0-9]+)\ ([0-9]+)$ ]] ||
    fail "$primary_host:$primary_port does not say who votes; nothing was changed: try again"
  others="${BASH_REMATCH[1]}" voters="${BASH_REMATCH[2]}"
  ((others > voters / 2)) ||
    fail "without this server $others of $voters voters answer, which is no majority: they could not add this server again after \
the reinit; nothing was changed: bring the others back first, or see npm run recover"
}
