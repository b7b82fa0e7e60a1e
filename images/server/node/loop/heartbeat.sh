# shellcheck shell=bash
#
# Calls the URL of the setting `heartbeat` every minute, while heartbeat-conditions.sh finds no fault. The URL is a secret.
# It comes from a record, and goes nowhere but to the standard input of curl.

readonly heartbeat_round_seconds=15
readonly call_after=55000 # milliseconds; so every fourth round calls
readonly call_seconds=10
readonly longest_answer=65536 # bytes

heartbeat_url=''
next_call=0
last_call=''    # in seconds since the epoch
call_problem='' # of the last attempt
noted_faults=''

# run_heartbeat: a child of the entry point. It has a process of its own, so that nothing waits for the receiver.
run_heartbeat() {
  trap - ERR EXIT TERM
  open_idle_pipe
  while true; do
    heartbeat_round || true
    tick "$heartbeat_round_seconds"
  done
}

heartbeat_round() {
  local revision url calling='' has_failed=0
  local -a faults=()
  [[ -e "$cluster_dir/records/heartbeat.json" ]] || return 0
  url="$({ url_to_call <"$cluster_dir/records/heartbeat.json"; } 2>/dev/null)" || url=''
  revision="${url%% *}" url="${url#* }"
  [[ "$url" == "$heartbeat_url" ]] || heartbeat_url="$url" next_call=0 last_call='' call_problem=''
  if [[ -z "$url" ]]; then
    rm -f "$heartbeat_file"
    return
  fi
  judge_cluster
  if [[ "$calling" == "$PGRAFT_NAME" ]]; then
    ((${#faults[@]} > 0 || now < next_call)) || call_receiver
    [[ "${#faults[@]}" != 0 || -z "$call_problem" ]] || faults=("$call_problem") has_failed=1
    note_faults
  fi
  atomic_write "$heartbeat_file" "$(print_heartbeat)"
}

# call_receiver: after a failure, the next round tries again. curl's own messages are dropped, because they name the host.
# The receiver's text is never shown either, because it may quote the URL.
call_receiver() {
  local answer code status=0
  answer="$(printf 'url = %s\n' "$heartbeat_url" | curl --disable --config - --silent --globoff --proto '=http,https' \
    --max-time "$call_seconds" --max-filesize "$longest_answer" --write-out '%{http_code}' 2>/dev/null |
    LC_ALL=C tr -c ' -~' ' ')" || status=$?
  code="${answer: -3}"
  ((status != 63)) || status=0 # the answer is longer than we read
  case "$status $code" in
    '0 2'??) judge_answer "$code" "${answer,,}" ;;
    '0 '*) call_problem="the receiver answers with HTTP status $code" ;;
    '6 '*) call_problem="the receiver's host name cannot be resolved" ;;
    '7 '*) call_problem='the receiver accepts no connection' ;;
    '28 '*) call_problem="the receiver has not answered within $call_seconds s" ;;
    '60 '*) call_problem="the receiver's certificate is not trusted" ;;
    *) call_problem="the call has failed with curl's exit status $status" ;;
  esac
}

# judge_answer <HTTP status> <text in lower case>: the hosted Healthchecks answers with 200 even to a call that it drops.
judge_answer() {
  case "$2" in
    *'not found'*) call_problem="the receiver answers \"not found\", with HTTP status $1" ;;
    *'rate limited'*) call_problem="the receiver answers \"rate limited\", with HTTP status $1" ;;
    *) call_problem='' next_call=$((now + call_after)) last_call="$EPOCHSECONDS" ;;
  esac
}

# note_faults: logs each change once.
note_faults() {
  local text=''
  ((${#faults[@]} == 0)) || printf -v text '; %s' "${faults[@]}"
  [[ "$text" != "$noted_faults" ]] || return 0
  noted_faults="$text"
  if [[ -n "$text" ]]; then note "the heartbeat makes no calls: ${text#; }"; else note 'the heartbeat makes its calls'; fi
}

# print_heartbeat: for the status (scripts/status/heartbeat.ts). It has no faults while another server makes the calls.
print_heartbeat() {
  printf 'checked=%s\nrevision=%s\n' "$EPOCHSECONDS" "$revision"
  [[ -z "$last_call" ]] || printf 'called=%s\n' "$last_call"
  [[ "$calling" == @(|"$PGRAFT_NAME") ]] || return 0
  [[ -z "$calling" ]] || printf 'caller=yes\n'
  ((!has_failed)) || printf 'failed=yes\n'
  ((${#faults[@]} == 0)) || printf 'fault=%s\n' "${faults[@]}"
}
