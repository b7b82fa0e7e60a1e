# shellcheck shell=bash
#
# Where this server listens. In a network of its own it takes all addresses and the usual ports. In its machine's network
# the environment names one address, and the ports. PostgreSQL's programs read PGPORT themselves.

postgres_port="${PGPORT:-5432}"
[[ -z "${PGPORT:-}" ]] || export PGBACKREST_PG1_PORT="$PGPORT"

readonly ipv4_pattern='((25[0-5]|(2[0-4]|1[0-9]|[1-9])?[0-9])\.){3}(25[0-5]|(2[0-4]|1[0-9]|[1-9])?[0-9])'

check_addresses() {
  local health="${PGRAFT_HEALTH_ADDRESS:-}"
  is_port "$postgres_port" || fail "PGPORT is '$postgres_port'; set it to a port from 1 to 65535"
  [[ "${PGRAFT_POSTGRES_ADDRESS:-*}" =~ ^(\*|$ipv4_pattern)$ ]] ||
    fail "PGRAFT_POSTGRES_ADDRESS is '$PGRAFT_POSTGRES_ADDRESS'; set it to an IPv4 address of this machine"
  [[ -z "$health" ]] || { [[ "${health%:*}" =~ ^$ipv4_pattern$ ]] && is_port "${health##*:}"; } ||
    fail "PGRAFT_HEALTH_ADDRESS is '$health'; set it to an IPv4 address of this machine and a port, such as 10.0.0.1:8008"
}

is_port() {
  [[ "$1" =~ ^[1-9][0-9]{0,4}$ ]] && (($1 <= 65535))
}

# await_address: at boot, Docker may start before the machine has its address. PostgreSQL would fail to start, which looks
# like damage. Shows the reason in `state`, pauses and returns false instead.
await_address() {
  local address="${PGRAFT_POSTGRES_ADDRESS:-*}"
  local reason="this machine does not have the address $address; the server waits for that address; \
if the machine's address has changed for good, replace the machine in the setting hosts"
  if [[ "$address" == '*' ]] || ! lacks_address "$address"; then
    return 0
  fi
  [[ "$(recorded_message)" == "$reason" ]] || note "$reason"
  set_phase starting "$reason"
  pause_for 500
  return 1
}

# lacks_address <IPv4 address>: only the kernel's refusal to bind counts.
lacks_address() {
  perl -MSocket -e 'socket(my $s, AF_INET, SOCK_STREAM, 0) or exit 1;
    exit(!bind($s, pack_sockaddr_in(0, inet_aton($ARGV[0]))) && $!{EADDRNOTAVAIL} ? 0 : 1)' "$1"
}

# listen_on_loopback: a trial has a server's environment, but not its network.
listen_on_loopback() {
  PGRAFT_POSTGRES_ADDRESS=127.0.0.1
  PGRAFT_LISTEN_ADDRESS="127.0.0.1:${PGRAFT_LISTEN_ADDRESS##*:}"
  PGRAFT_HEALTH_ADDRESS="${PGRAFT_HEALTH_ADDRESS:+127.0.0.1:${PGRAFT_HEALTH_ADDRESS##*:}}"
}

# own_address: prints an address at which this container reaches its PostgreSQL over TCP.
own_address() {
  local address="${PGRAFT_POSTGRES_ADDRESS:-*}"
  printf '%s' "${address/#\*/127.0.0.1}"
}
