# shellcheck shell=bash
# What the scripts of .ci/ share: the setup, the count of checks, and the summary.

readonly pidfile=.pgraft/dockerd.pid

passed=0
failed=0
failures=()
# of the first check that has failed, with the servers' logs if it is a test
first_error=
# the lines of test/tiers/changed/run.ts; without them, every check runs
plan=

is_chosen() {
    [[ -z $plan ]] || grep -qxF -- "check $1" <<<"$plan"
}

# streamed_check <name> <command...>: run one check if it is chosen, and go on whatever it says
streamed_check() {
    local name=$1
    shift
    is_chosen "$name" || return 0
    printf '\n== %s\n' "$name"
    if "$@"; then
        passed=$((passed + 1))
    else
        failed=$((failed + 1))
        failures+=("$name")
    fi
}

# check <name> <command...>: the same for a short check, whose error the summary repeats
check() {
    streamed_check "$1" keeping_error "$@"
}

# keeping_error <name> <command...>: not through a pipe, since the command may wait for a child of this shell
keeping_error() {
    local name=$1 output status=0
    shift
    output=$(mktemp)
    "$@" >"$output" 2>&1 || status=$?
    cat "$output"
    if ((status != 0)) && [[ -z $first_error ]]; then
        first_error=$(echo "first error: $name" && tail -n 40 "$output" | cut -c 1-400)
    fi
    rm -f "$output"
    return "$status"
}

# run_tests <name> <command...>: every test is a check of its own. One that was skipped or retried has failed.
run_tests() {
    local name=$1 status=0 tally report tests_passed=0 tests_failed=0 start=$SECONDS
    shift
    printf '\n== %s\n' "$name"
    tally=$(mktemp)
    report=$(mktemp)
    PGRAFT_TEST_TALLY=$tally PGRAFT_TEST_FAILURE=$report "$@" || status=$?
    if [[ -s $tally ]]; then
        read -r tests_passed tests_failed <"$tally"
    elif ((status == 0)); then
        tests_passed=1 # a campaign
    fi
    rm -f "$tally"
    # a run that fails without a failed test (a file that cannot be loaded, say) counts as one
    ((status == 0 || tests_failed > 0)) || tests_failed=1
    passed=$((passed + tests_passed))
    failed=$((failed + tests_failed))
    ((tests_failed == 0)) || failures+=("$name")
    if ((tests_failed > 0)) && [[ -z $first_error ]]; then
        first_error=$(<"$report")
        # a campaign, or a Vitest that did not get to its report
        : "${first_error:=first error: $name ended with status $status; see above \"== $name took\"}"
    fi
    rm -f "$report"
    printf '== %s took %d s\n' "$name" $((SECONDS - start))
}

# need <program> [package]: from Debian's package, by default of that name, where it is missing and we may
need() {
    command -v "$1" >/dev/null && return
    if [[ $EUID -ne 0 ]] || ! command -v apt-get >/dev/null; then
        echo "$1 is not installed; install it (apt, brew) and run this again" >&2
        return 1
    fi
    apt-get update -q >/dev/null
    DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends "${2-$1}" >/dev/null
}

need_test_hosts() {
    local program package
    while read -r program package; do
        need "$program" "$package" </dev/null || return
    done <test/hosts/rig/programs.txt
}

need_java() {
    need javac default-jdk-headless && need mvn maven
}

# need_for_suites [name...]: the programs of these suites, or of all
need_for_suites() {
    check 'programs of the test hosts' need_test_hosts
    [[ $# -gt 0 && ! $* =~ consumers|company|dead-machines ]] || check 'Maven and a JDK' need_java
}

# owner_of_engine: what setup.mjs noted about the engine that it started, if it ever did
owner_of_engine() {
    cat "$pidfile" 2>/dev/null || true
}

# stop_engine <owner before>: stop the engine if this run has started it
stop_engine() {
    if [[ "$(owner_of_engine)" != "$1" ]]; then
        node setup/stop-engine.mjs
    fi
}

summary() {
    printf '\n'
    [[ -z $first_error ]] || printf '%s\n\n' "$first_error"
    ((failed == 0)) || printf 'failed: %s\n' "${failures[@]}"
    printf '%d passed, %d failed\n' "$passed" "$failed"
    ((failed == 0))
}

# run_checks <command...>: set the machine up, run the command's checks, and end with the summary
run_checks() {
    local before
    before=$(owner_of_engine)
    # shellcheck disable=SC2064 # the owner as it is now
    trap "stop_engine '$before'" EXIT
    # nothing runs after a failed setup, so its error ends the output
    streamed_check 'setup' node setup.mjs
    if ((failed == 0)); then
        "$@"
    fi
    # before the summary, which has to be the last line
    stop_engine "$before"
    trap - EXIT
    summary
}
