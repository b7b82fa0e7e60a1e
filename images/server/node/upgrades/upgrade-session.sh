# shellcheck shell=bash
#
# A deploy attends an upgrade through one session in each server (scripts/access/image/upgrade-session.ts). Each line of
# standard input is a step, and is answered by `ok <output>` or `failed <cause>`. The line `ping` gets no answer. When the
# input ends or falls silent, the upgrade is undone, unless this server is ready or has committed. The catalog
# travels beside the session, from `upgrade send` to `upgrade receive`, so that it holds up no ping.

readonly upgrade_silence=30 # seconds

run_upgrade_session() {
  local -a words
  ((major < PG_MAJOR)) || fail "this server runs PostgreSQL $major, the newest of its image"
  await_upgrade_lock
  [[ ! -e "$upgrade_ready_file" ]] ||
    fail "an earlier upgrade is neither finished nor undone on this server; deploy again, which finishes or undoes that upgrade"
  ! is_upgrade_committed || fail "this server is upgraded already"
  undo_upgrade
  trap '' PIPE # the deploy may be gone
  trap undo_unless_decided EXIT
  mkdir "$upgrade_work_dir"
  while read -r -t "$upgrade_silence" -a words; do
    case "${words[0]}" in
      ping) continue ;;
      commit)
        commit_upgrade
        echo ok
        return
        ;;
    esac
    answer_step "${words[@]}" </dev/null {upgrade_lock}>&- &
  done
}

# join_session: the end of the session then ends this process and its children (end_upgrade_processes).
join_session() {
  local open
  [[ -d "$upgrade_work_dir" ]] || fail "no deploy is upgrading this server"
  exec {open}<"$upgrade_work_dir"
  flock --shared "$open"
}

# answer_step <step> [arguments]: in the background, so that the session notices the end of the deploy.
answer_step() {
  local output="$upgrade_work_dir/$1" status=0 cause
  trap - PIPE
  join_session
  "upgrade_$1" "${@:2}" >"$output.out" 2>"$output.err" &
  wait $! || status=$?
  if ((status == 0)); then
    printf 'ok %s\n' "$(<"$output.out")"
  else
    cause="$(tail -n 1 "$output.err")"
    cause="${cause:-it ended with status $status}"
    printf 'failed %s\n' "${cause#pgraft-node: }"
  fi
}
