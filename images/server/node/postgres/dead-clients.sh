# shellcheck shell=bash
#
# Ends the sessions of clients that died before they acknowledged an answer. TCP keepalive does not look at those, and the
# kernel repeats the answer for a quarter of an hour. tcp_user_timeout would also cut a live client that pauses its reading.

# With the settings of TCP keepalive, a silent client has 40 s. Seven retransmissions in a row take 25 s or more.
readonly keepalive_idle=20
readonly dead_retransmissions=7

keepalive_settings() {
  setting tcp_keepalives_idle "$keepalive_idle"
  setting tcp_keepalives_interval 5
  setting tcp_keepalives_count 4
}

# end_dead_clients: an operator who has set tcp_keepalives_idle has decided how long a client may be silent.
end_dead_clients() {
  local clients ended
  clients="$(cat "$node_root"/proc/net/tcp{,6} 2>/dev/null | dead_clients)" || true # a kernel may lack IPv6
  [[ -n "$clients" ]] || return 0
  ended="$(try_local_query "
    SELECT string_agg(format('process %s (%s at %s)', pid, usename, host(client_addr)), ', ') FILTER (WHERE pg_terminate_backend(pid))
      FROM pg_stat_activity
     WHERE backend_type = 'client backend'
       AND upper(encode(substr(inet_send(client_addr), 5), 'hex') || ':' || lpad(to_hex(client_port), 4, '0'))
           = ANY (string_to_array('$clients', ' '))
       AND (SELECT reset_val = '$keepalive_idle' FROM pg_settings WHERE name = 'tcp_keepalives_idle')")"
  [[ -z "$ended" ]] || note "these sessions are ended, because their clients no longer acknowledge TCP packets: $ended"
}

# dead_clients: reads /proc/net/tcp of a little-endian machine. Prints <address>:<port> of each, in hexadecimal network order.
dead_clients() {
  awk -v port="$(printf ':%04X' "$postgres_port")" -v limit="$(printf '%08X' "$dead_retransmissions")" '
    $4 == "01" && substr($2, length($2) - 4) == port && ($7 "") >= (limit "") {
      split($3, peer, ":")
      for (word = 0; word < length(peer[1]); word += 8)
        for (byte = 7; byte > 0; byte -= 2) printf "%s", substr(peer[1], word + byte, 2)
      printf ":%s ", peer[2]
    }'
}
