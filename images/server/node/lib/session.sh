# shellcheck shell=bash
#
# PGOPTIONS for our own sessions. They override anything set for the server, the role or the database; of two values for
# one name, the later counts. scripts/access/sql.ts has the same settings. Never export them: PostgreSQL would pass them
# on to the users' subscriptions and foreign servers.

# Clusters of older versions have the extension in schema public; newer ones have it in pg_catalog.
readonly session_options='-c search_path=public -c role=none -c local_preload_libraries= -c synchronous_commit=on
  -c default_transaction_read_only=off -c default_transaction_isolation=read\ committed -c default_transaction_deferrable=off
  -c statement_timeout=0 -c transaction_timeout=0 -c lock_timeout=0 -c idle_session_timeout=0 -c idle_in_transaction_session_timeout=0
  -c exit_on_error=off -c client_min_messages=warning -c client_encoding=UTF8 -c DateStyle=ISO -c IntervalStyle=postgres -c TimeZone=UTC
  -c extra_float_digits=1 -c bytea_output=hex -c quote_all_identifiers=off -c standard_conforming_strings=on -c array_nulls=on'

# Superuser-only options. A library that fails to load, or a login trigger, would lock the session out.
readonly superuser_options="$session_options -c session_preload_libraries= -c event_triggers=off"

# For the checks and records that a server repeats by itself. What an operator's command changes in roles and data stays
# audited. PostgreSQL accepts the name without that library.
readonly unaudited='-c pgaudit.log=none'

# single_user_postgres <arguments...>: single-user mode has no PGOPTIONS, but reads what ALTER SYSTEM has set.
single_user_postgres() {
  local -a options
  # shellcheck disable=SC2162 # a backslash escapes a space, as in PGOPTIONS
  read -a options <<<"${superuser_options//$'\n'/ }"
  postgres --single "${options[@]}" "$@"
}
