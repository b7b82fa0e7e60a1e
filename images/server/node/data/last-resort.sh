# shellcheck shell=bash
#
# When no majority is left to remove a lost server (safety.md R4), an operator must choose the data that survives. `npm
# run recover` runs `recover` on that server and `forget` on all others, which then wait to be added to the new group.

readonly forget_reason='pgraft-node forget dropped its Raft group in favour of a new one'

# command_recover [term] [incomplete]: the new group starts above that term. `incomplete` confirms that no server has
# complete data.
command_recover() {
  local term="${1:-0}" word="${2:-}"
  [[ "$term" =~ ^[0-9]{1,18}$ ]] || fail "'$term' is no term; give a number, or nothing"
  [[ -z "$word" || "$word" == incomplete ]] || fail "'$word' is not the word incomplete; give that, or nothing"
  expect_usable_data
  [[ -n "$word" ]] || ! rejoin_incomplete ||
    fail "the data here was rewound or cloned, and is not complete yet; recover from another server, or, if none has complete data, \
run pgraft-node recover $term incomplete"
  expect_no_majority
  ask_loop "$last_resort_file" "recover $term"
}

command_forget() {
  has_intact_secrets || fail "this node has no secrets yet, or damaged ones; run npm start, which sends them again"
  expect_no_majority
  ask_loop "$last_resort_file" forget
}

expect_usable_data() {
  local reason
  reason="$(refusal)"
  [[ -z "$reason" ]] || fail "$reason"
  find_loss
  [[ "$loss" != clone ]] || fail "$loss_reason, so this server cannot form the new Raft group; recover from another server"
  ! rejoin_working || fail "the data here is half rewound or cloned; recover from another server"
}

# expect_no_majority: a sole voter is always a majority. It is exempt if it cannot become the primary, because nothing
# else helps then.
expect_no_majority() {
  local stuck="state = 'leader' AND NOT writable AND (SELECT count(*) FROM pgraft_get_nodes() WHERE voter) = 1"
  postgresql_runs || return 0
  [[ "$(try_local_query "SELECT quorum_met AND NOT ($stuck) FROM pgraft_get_cluster_status()")" != t ]] ||
    fail "a majority of the Raft group answers; use pgraft_remove_node() and pgraft_add_node() instead"
}

# ask_loop <file> <what>: records a request and stops PostgreSQL, so that the main loop handles it.
ask_loop() {
  ! { is_following || is_demoted; } || fail "this server is demoted, or belongs to a standby cluster; only a promotion makes it writable"
  make_private_directory "$cluster_dir"
  durable_write "$1" "$2"$'\n'
  signal_postmaster INT
}

forget_requested() {
  [[ "$(read_line "$last_resort_file")" == forget ]]
}

# handle_last_resort: called by the main loop. Starts over after a crash.
handle_last_resort() {
  local what term
  read -r what term <"$last_resort_file" || true
  case "$what" in
    recover)
      discard_slots
      record_highest_term "$term"
      renew_state "pgraft-node recover makes it the only member of a new group"
      # no server is left to complete the data, and an incomplete standby is never promoted
      durable_remove "$rejoin_file"
      ;;
    forget) forget_all ;;
    *) note "$last_resort_file says '$what', which is neither recover nor forget: it is removed" ;;
  esac
  durable_remove "$last_resort_file"
}

# discard_slots: consumers may have read changes that this data lacks, and would skip as much of the new WAL. Without
# their slots they are recorded as lost (R35). PostgreSQL removes directories that end in .tmp when it starts.
discard_slots() {
  local slot
  [[ -n "${PGRAFT_LOGICAL_REPLICATION:-}" ]] || return 0
  for slot in "$data_dir"/pg_replslot/*; do
    if [[ -d "$slot" && "$slot" != *.tmp ]]; then
      remove_directory "$slot.tmp"
      mv -T "$slot" "$slot.tmp"
      sync "$data_dir/pg_replslot"
    fi
  done
}

# record_highest_term <term>: records the highest known term, counting that of an interrupted recover. The new group
# starts above it.
record_highest_term() {
  local term="$1" own earlier
  own="$(highest_term)"
  earlier="$(read_line "$recover_file")"
  earlier="${earlier#term=}"
  term=$((own > term ? own : term))
  make_private_directory "$raft_dir"
  durable_write "$recover_file" "term=$((${earlier:-0} > term ? ${earlier:-0} : term))"$'\n'
}

# forget_all: unusable data gets no new incarnation, so the main loop reinitializes it. Foreign data is not touched.
forget_all() {
  if [[ -e "$recover_file" ]]; then
    durable_remove "$recover_file"
  fi
  find_loss
  if [[ "$loss" != clone ]] && has_data && ! rejoin_working && ! is_refused_as_foreign; then
    renew_state "$forget_reason"
  else
    forget_raft_state "$forget_reason"
  fi
}

# is_refused_as_foreign: false for this server's own damaged data, which must keep an incarnation for reinit to work.
is_refused_as_foreign() {
  [[ -n "$(refusal)" ]] && { ! is_own_data || may_be_foreign; }
}

# command_position: reads the data's position from disk (safety.md R1, R2). Without a majority, nothing streams and the
# servers cannot compare their positions themselves.
command_position() {
  local kind=whole
  find_loss
  if ! has_data; then
    kind=none
  elif [[ "$loss" == clone || -n "$(refusal)" ]] || rejoin_working; then
    kind=doubtful
  elif rejoin_incomplete; then
    kind=incomplete
  fi
  pgraft-data position "$data_dir" "$raft_dir" "$kind"
}

# highest_term: the highest term in the promotion history and the Raft state, either of which may be missing.
highest_term() {
  pgraft-data term "$data_dir" "$raft_dir"
}
