# shellcheck shell=bash
#
# PGOPTIONS for our own sessions: $session_options, or $superuser_options (constants.sh). They override anything set for
# the server, the role or the database; of two values for one name, the later counts. Never export them: PostgreSQL would
# pass them on to the users' subscriptions and foreign servers.

# For the checks and records that a server repeats by itself. What an operator's command changes in roles and data stays
# audited. PostgreSQL accepts the name without that library.
readonly unaudited='-c pgaudit.log=none'

# single_user_postgres <arguments...>: single-user mode has no PGOPTIONS, but reads what ALTER SYSTEM has set.
single_user_postgres() {
  local -a options
  # shellcheck disable=SC2162 # a backslash escapes a space, as in PGOPTIONS
  read -a options <<<"$superuser_options"
  postgres --single "${options[@]}" "$@"
}
