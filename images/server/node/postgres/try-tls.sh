# shellcheck shell=bash
#
# Tests a certificate as the servers will use it: PostgreSQL starts with it, and accepts a login with channel binding. A
# deploy runs this in a temporary container, like try-settings.sh.

# command_try_tls: takes the input of `tls`.
command_try_tls() {
  local -A tls=()
  local complaint=''
  enter_trial try-tls
  read_tls_input
  ((${#tls[@]} > 0)) || fail "there is no certificate to try; give the lines of pgraft-node tls"
  refuse_tls_overrides "${PGRAFT_SERVER_DATA:-/nowhere}"

  # The settings have a trial of their own, and the container need not be a server's.
  PGRAFT_NODE_ID=1 PGRAFT_NAME=trial PGRAFT_LISTEN_ADDRESS=127.0.0.1:7001 PGRAFT_ADVERTISE_ADDRESS=127.0.0.1:7001
  export PGPORT=5432 PGRAFT_HEALTH_ADDRESS='' PGRAFT_PRELOAD_LIBRARIES='' PGRAFT_POSTGRES_SETTINGS=''
  unset PGRAFT_SERVER_DATA
  postgres_port="$PGPORT"
  begin_trial --pwfile <(echo trial)
  store_tls
  : >"$settings_file"
  write_configuration
  log_mark="$(stat -c %s "$log_file")"
  start_trial
  await_trial
  [[ -z "$complaint" ]] || fail "PostgreSQL does not start with the certificate: $complaint; use another one"
  complaint="$(PGPASSWORD=trial PGCONNECT_TIMEOUT=30 psql -X -A -t --no-password --command 'SELECT 1' \
    --dbname "host=127.0.0.1 user=postgres dbname=postgres gssencmode=disable $verified_tls" 2>&1)" ||
    fail "the servers could not log in to each other with the certificate: $(one_line "${complaint##*failed: }"); use one that is signed with ECDSA or RSA, and SHA-256"
}
