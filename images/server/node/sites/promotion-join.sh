# shellcheck shell=bash
#
# The last step of a promotion (promotion.sh): the server leaves the standby cluster, and becomes a member of a new Raft group.

# promotion_join: reads four lines: the Raft key, the formation token, the initial cluster, and how it gets its data:
#   own            it has made the seed
#   seed <base64>  its recovery has ended at the same place
#   clone <host> <port>
#   later          it is no founder, so it has no token, and copies the data of the primary
promotion_join() {
  local text later="once the promoted cluster accepts writes, the promotion gives this server a copy of the data"
  text="$(cat)"
  [[ "$text" =~ ^[0-9a-f]+$'\n'[[:graph:]]+$'\n'[[:graph:]]+$'\n'(own|later|seed|clone) ]] || fail "the input of promotion join is not whole"
  case "${BASH_REMATCH[1]}" in
    own) [[ -e "$promotion_dir/seeded" ]] || fail "this server was to start the new timeline for all servers, but has not done so" ;;
    seed)
      [[ -e "$promotion_dir/ended" ]] ||
        fail "this server cannot take the new timeline from another server, because its replay has not finished; $later"
      [[ ! -e "$promotion_dir/global" ]] ||
        fail "this server has started a new timeline itself, so it cannot take that of another server; $later"
      # not by ${text##* }, whose time grows with the square of the seed's length
      sed -n '4s/^seed //p' <<<"$text" | base64 --decode | gzip --test ||
        fail "the pg_control and WAL of the new timeline have arrived incomplete or damaged; $later"
      ;;
  esac
  make_private_directory "$promotion_dir"
  [[ -e "$promotion_dir/join" ]] || durable_write "$promotion_dir/join" "$text"$'\n'
  [[ -e "$promotion_dir/target" ]] || stop_postgresql
  clock
  local until=$((now + 600000))
  while is_following; do
    clock
    ((now < until)) || fail "this server has not finished its last step of the promotion in 10 minutes; see the log"
    tick 0.01
  done
}

# await_promotion: the main loop, while the volume is marked.
await_promotion() {
  set_phase starting "is being promoted; if no command is running, npm run promote finishes that"
  while ((!stopping)) && is_promoting && [[ ! -e "$promotion_dir/join" ]]; do
    tick 0.02
  done
  ((!stopping)) && is_promoting || return 0
  stop_follow_health
  run_step take_promoted_data
  ((child_status == 0)) || { note "the last step of the promotion has failed on this server, and is tried again: $(step_failure)" && pause_for 2000; }
}

# take_promoted_data: starts over after a crash.
take_promoted_data() {
  local key token members how rest lock incarnation
  { read -r key && read -r token && read -r members && read -r how rest; } <"$promotion_dir/join"
  note "stops following the source cluster, and becomes a member of the promoted cluster"
  lock_data
  leave_own_cluster
  remove_leftovers
  if [[ "$how" == @(own|seed) ]]; then
    [[ "$how" == own ]] || take_seed "$rest"
    incarnation="$(new_incarnation)"
    durable_write "$data_incarnation_file" "$incarnation"$'\n'
    durable_write "$incarnation_file" "$incarnation"$'\n'
  else
    remove_data 'the cluster was promoted with the data of another server, so this server needs a copy of that data'
  fi
  [[ "$how" == later ]] || durable_write "$token_file" "$token"$'\n'
  [[ "$how" != clone ]] || durable_write "$request_file" "clone $rest"$'\n'
  exec {lock}<"$cluster_dir"
  flock "$lock"
  write_checked "${secret_files[raft_key]}" "$key"$'\n' "$initial_cluster_file" "$members"$'\n'
  rm -rf "$follow_work_dir" "$follow_dir.left"
  durable_rename "$follow_dir" "$follow_dir.left"
  rm -rf "$follow_dir.left"
}

take_seed() {
  find "$data_dir/pg_wal/" -type f -delete
  base64 --decode <<<"$1" | tar --extract --gzip --touch --directory "$data_dir"
  sync "$data_dir/pg_wal/"* "$data_dir/pg_wal" "$data_dir/global/pg_control" "$data_dir/global"
}
