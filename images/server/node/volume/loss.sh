# shellcheck shell=bash
#
# Detects lost data or Raft state (safety.md R4). Either loss ends the membership of the old incarnation. The server
# gets a new one and waits for a leader with a majority to remove it and add it again. There are two remedies:
#
#   renew  the data is intact, but its Raft state is lost or belongs to other data
#   clone  there is no data that may be started (reinit.sh)

# find_loss: sets `loss` (renew, clone, or nothing) and `loss_reason`.
find_loss() {
  loss=''
  loss_reason=''
  if reinit_requested; then
    lose clone 'a new copy of its data was asked for'
  elif ! read_rejoin; then
    lose clone "the state of the data is unknown: $rejoin_file is damaged (${rejoin[problem]})"
  elif [[ "${rejoin[state]}" == working ]]; then
    find_loss_of_rejoin
  elif has_data; then
    find_loss_beside_data
  elif [[ -s "$incarnation_file" ]] || has_raft_state; then
    lose clone 'the data is lost but its Raft state is here'
  elif [[ ! -s "$request_file" && ! -f "$token_file" ]] && is_configured; then
    lose clone 'there is no data yet'
  fi
}

lose() {
  loss="$1"
  loss_reason="$2"
}

find_loss_of_rejoin() {
  local reason
  if [[ ! -s "$incarnation_file" ]]; then
    lose clone "the data is half rewound or cloned and its Raft state is lost (no $incarnation_file)"
    return
  fi
  reason="$(lost_log)"
  [[ -z "$reason" ]] || lose clone "the data is half rewound or cloned, and $reason"
}

find_loss_beside_data() {
  local damage reason
  damage="$(pgraft-data check "$data_dir")"
  if [[ ! -s "$data_incarnation_file" ]]; then
    lose clone "the data may not be whole (no $data_incarnation_file)"
  elif [[ -n "$damage" ]]; then
    lose clone "the data's promotion history is damaged ($damage, in $data_dir/pgraft.chain)"
  else
    reason="$(lost_raft_state)" || exit
    [[ -z "$reason" ]] || lose renew "$reason"
  fi
}

# lost_raft_state: prints why intact data has no matching Raft state. Prints nothing if it has, or if none was created
# yet.
lost_raft_state() {
  local state
  state="$(incarnation_state)" || return
  if [[ ! -s "$incarnation_file" && ! -s "$next_incarnation_file" ]]; then
    printf 'its Raft state is lost (no %s)' "$incarnation_file"
  elif [[ "$state" != match ]]; then
    printf 'the data (incarnation %s) and the Raft state (incarnation %s) do not belong together' \
      "$(read_line "$data_incarnation_file")" "$(read_line "$incarnation_file")"
  else
    lost_log
  fi
}

# lost_log: prints why the Raft log is lost, going by the files or the consensus worker's report. `formed` proves that a
# log existed; without it, the server is waiting to be added.
lost_log() {
  if [[ -e "$lost_file" ]]; then
    printf 'its Raft state is lost: %s' "$(read_line "$lost_file")"
  elif [[ -e "$formed_file" && ! -e "$raft_dir/raft/metadata1" && ! -e "$raft_dir/raft/metadata2" ]]; then
    printf 'the Raft log is lost (nothing of it in %s, though this server is a member)' "$raft_dir/raft"
  elif [[ ! -e "$formed_file" && ! -e "$removed_file" && -f "$consumed_token_file" ]] &&
    [[ -e "$raft_dir/raft/metadata1" || -e "$raft_dir/raft/metadata2" ]]; then
    printf 'its Raft state is lost: nothing shows which server the Raft log belongs to (no %s)' "$formed_file"
  fi
}

# renew_state <why>: gives data whose Raft state is lost a new incarnation. PostgreSQL then starts and waits to be
# added. Incomplete data stays marked as such: it is never promoted, and the last resort prefers complete data (R3).
renew_state() {
  local why="$1" id
  note "this server resets its Raft state without deleting its data, and has no vote until it is a member again: $why"
  make_private_directory "$raft_dir"
  id="$(new_incarnation)"
  durable_write "$next_incarnation_file" "$id"$'\n'
  forget_raft_state "$why"
  drop_rejoin_request
  durable_write "$data_incarnation_file" "$id"$'\n'
  finish_adoption
}

# forget_raft_state <why>: removes the incarnation first, so that the Raft state counts as lost after a crash. The
# server never forms a group again.
forget_raft_state() {
  stop_voter
  durable_remove "$incarnation_file"
  remove_directory "$raft_dir/raft"
  durable_remove "$formed_file" "$established_file" "$promised_file" "$marks_file" "$lost_file" "$superseded_file"
  consume_token
  durable_write "$renewed_file" "$1"$'\n'
}

consume_token() {
  if [[ -f "$token_file" ]]; then
    durable_rename "$token_file" "$consumed_token_file"
  elif [[ ! -f "$consumed_token_file" ]]; then
    durable_write "$consumed_token_file" 'renewed without a token'$'\n'
  fi
}

# forget_renewal: the reason for a renewal is obsolete once the server has been added.
forget_renewal() {
  if [[ -e "$renewed_file" && -e "$formed_file" ]]; then
    durable_remove "$renewed_file"
  fi
}
