# shellcheck shell=bash
#
# Rejoin (S7, safety.md R3, R7, R19): this server has diverged from the primary, or is too far behind. Its data is
# rewound or cloned from the confirmed primary, and never started in between. Unlike a reinit, a rejoin keeps the Raft
# membership. `state` in pgraft/rejoin tracks the progress:
#
#   requested  the data is intact; if no primary answers, the request is dropped and the server starts with it
#   working    the data may be half rewound, or is being exchanged; the rejoin must be finished
#   done       the data is intact again; the role worker removes the file once the data is complete

primary_search_ms=10000 # after this, a server with intact data starts with it
new_term_search_ms=2000 # the same once the wanted primary has lost its term: this server may be the only candidate
readonly status_foreign=3

# rejoin_cluster: called by the main loop.
rejoin_cluster() {
  set_phase rejoining "begins to $(rejoin_intent)"
  while ((!stopping)) && rejoin_pending && [[ ! -s "$last_resort_file" ]] && ! is_superseded; do
    start_voter
    run_step rejoin_step
    if ((!stopping && child_status == status_foreign)); then
      wait_refused "$(step_failure)"
    elif ((!stopping && child_status != 0)); then
      set_phase rejoining "$(step_failure)"
      pause_for 2000
    fi
  done
  last_end=''
  [[ -e "$lost_file" ]] || volume_checked=yes
  if [[ ! -e "$rejoin_file" ]]; then
    last_end="no confirmed primary answered for $((primary_search_ms / 1000)) s, so the data was left as it is"
    last_reason=no-primary
  fi
}

# rejoin_intent: describes the role worker's request.
rejoin_intent() {
  read_rejoin
  if [[ "${rejoin[how]}" == rewind ]]; then
    printf 'rewind: the history of this data has forked from that of the primary of term %s' "${rejoin[term]}"
  else
    printf 'clone: the data cannot follow the primary of term %s, and is copied again' "${rejoin[term]}"
  fi
}

# rejoin_step: runs in a child of the main loop, so that SIGTERM can end it at any point.
rejoin_step() {
  read_rejoin
  lock_data
  if [[ "${rejoin[state]}" == working && -d "$old_data_dir" ]]; then
    exchange_data
    return
  fi
  remove_stale_locks
  remove_retired_data
  remove_directory "$kept_wal_dir"
  if [[ "${rejoin[state]}" == working && "${rejoin[how]}" == rewind ]]; then
    note "an interrupted pg_rewind cannot be continued: clones instead"
    set_rejoin how clone
  fi
  aim_at_primary
  [[ -n "$aimed" ]] || return 0
  case "${rejoin[how]}" in
    rewind) rewind_data ;;
    clone) rejoin_by_clone ;;
  esac
}

# aim_at_primary: records the confirmed primary and its flush position, which the new data must reach (R3). Sets
# `aimed`, or leaves it empty if the request was dropped, as it is when no primary answers and the data is intact. The
# result is not an exit status, because in a condition bash would ignore a failed write.
aim_at_primary() {
  local own until
  aimed=''
  if ! await_primary; then
    note "no confirmed primary of term ${rejoin[term]} or newer answers; PostgreSQL is started with the data as it is"
    drop_rejoin_request
    return
  fi
  if [[ "${rejoin[how]}" == rewind && "${rejoin[state]}" == requested ]] && ((primary_term > rejoin[term])) && ! is_same_fork; then
    cancel_rewind
    return
  fi
  own="$(own_system_identifier)"
  [[ "$primary_system" == "$own" ]] ||
    refuse "the data here has system identifier ${own:-unknown}, the primary at $primary_host:$primary_port has $primary_system: \
they are of different clusters; nothing was changed: give this server a volume of the primary's cluster"
  until="$primary_flush"
  if ((primary_term == rejoin[term] && $(lsn_number "${rejoin[until]}") > $(lsn_number "$until"))); then
    until="${rejoin[until]}"
  fi
  set_rejoin node "$primary_node" host "$primary_host" port "$primary_port" term "$primary_term" until "$until"
  aimed=yes
}

# cancel_rewind: the data diverged from one particular primary. It may fit the history of a newer one as it is.
cancel_rewind() {
  note "the rewind is cancelled, because term ${rejoin[term]} has ended: PostgreSQL is started to compare this server's \
data with that of the primary of term $primary_term"
  drop_rejoin_request
}

# await_primary: has no deadline unless the data is intact.
await_primary() {
  clock
  local until=$((now + primary_search_ms))
  until find_primary; do
    [[ ! -s "$last_resort_file" ]] || exit 0 # the last resort takes precedence
    ! is_superseded || exit 0
    if [[ "${rejoin[state]}" == requested ]]; then
      set_phase rejoining "looks for the confirmed primary of term ${rejoin[term]} or newer" searching
      clock
      if ((now + new_term_search_ms < until)) && is_followed_by_another_term; then
        until=$((now + new_term_search_ms))
      fi
      ((now < until)) || return 1
    else
      set_phase rejoining "the data is half rewound or cloned, and must not be started: waits for the confirmed primary of term ${rejoin[term]} or newer" searching
    fi
    pause_for 200
  done
}

# is_followed_by_another_term: a term after the wanted primary's has begun. libraft's terms are one higher (decision
# 0004).
is_followed_by_another_term() {
  (($(highest_term) > rejoin[term] + 1))
}

# refuse '<cause>; <fix>': ends the step, and the main loop does not retry it.
refuse() {
  (fail "$1") || exit "$status_foreign"
}

# finish_rejoin: the new data is in place. Its incarnation stays that of the Raft state, which has not changed (decision
# 0007).
finish_rejoin() {
  copy_line "$incarnation_file" "$data_incarnation_file"
  start_in_recovery
  discard_overrides
  set_rejoin state 'done'
  remove_retired_data_later
  if ((rejoin[term] == 0)); then
    note "the data is whole again, taken from an earlier primary"
  else
    note "the data is whole again, taken from ${rejoin[host]}:${rejoin[port]}, primary of term ${rejoin[term]}"
  fi
}

# give_up_data: from here on the data is not intact. Without its incarnation, it is not started even if pgraft/rejoin is
# lost.
give_up_data() {
  set_rejoin state working
  rm -f "$only_copy_file"
  durable_remove "$data_incarnation_file"
}

# rejoin_by_clone: the old data stays until the copy is finished, unless it has to make room. Two renames then exchange
# them; `main.old` exists from the first rename until the new data is in place.
rejoin_by_clone() {
  local copy_end
  remove_unused_data "$new_data_dir"
  if ! has_finished_copy; then
    expect_no_copy_pause "${rejoin[host]}" "${rejoin[port]}"
    make_room_for_rejoin
    [[ -n "$aimed" ]] || return 0
    set_phase rejoining "$(copying "${rejoin[host]}" "${rejoin[port]}"), primary of term ${rejoin[term]}" copying
    copy_data "${rejoin[host]}" "${rejoin[port]}" "pgraft_node_$PGRAFT_NODE_ID"
    keep_copy "${rejoin[term]}"
    aim_at_primary # confirm it again just before the exchange (R7)
    [[ -n "$aimed" ]] || return 0
  fi
  expect_usable_copy
  make_private_directory "$data_dir" # exchange_data renames it
  if [[ -z "$copy_end" ]]; then
    set_rejoin how clone state working
  else
    # The role worker takes `until` for the end of the copy's pages. Without a term it sets the goal itself (R3).
    set_rejoin how clone state working term 0 until "$copy_end"
  fi
  exchange_data
}

# make_room_for_rejoin: removes the old data if the copy does not fit beside it (R31), or fails the step. Sets `aimed`
# like aim_at_primary.
make_room_for_rejoin() {
  local lack confirmed
  await_discarded
  lack="$(lack_of_room "${rejoin[host]}" "${rejoin[port]}")" || exit 1
  [[ -n "$lack" || ("${rejoin[state]}" == working && "$(copy_problem)" == *'No space left on device'*) ]] || return 0
  if has_data; then
    [[ "${rejoin[state]}" == working ]] || expect_room_in_place "${rejoin[host]}" "${rejoin[port]}"
    aim_at_primary # confirm it again just before the data is touched (R7)
    [[ -n "$aimed" ]] || return 0
    if [[ "${rejoin[state]}" == requested ]]; then
      confirmed="${rejoin[end]}"
      # diverged WAL may reach further than the primary's
      (($(lsn_number "$confirmed") <= $(lsn_number "$primary_flush"))) || confirmed="$primary_flush"
      expect_dispensable "$confirmed"
    fi
    give_up_data
    set_rejoin how clone
    remove_data 'there is no space for a copy beside the old data, which cannot follow the primary'
  fi
  expect_room "${rejoin[host]}" "${rejoin[port]}"
}

# exchange_data: resumes after a crash.
exchange_data() {
  if [[ ! -d "$old_data_dir" ]]; then
    retire_data 'it cannot follow the primary, and a finished copy takes its place'
  fi
  if [[ ! -d "$data_dir" ]]; then
    [[ -d "$new_data_dir" ]] || take_copy
    install_data "$new_data_dir" "$major"
  fi
  finish_rejoin
}
