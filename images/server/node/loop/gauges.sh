# shellcheck shell=bash
#
# Measures what the Raft member must not wait for a disk to learn. /metrics (net/health/gauges.c) and the status read it.

# write_gauges: one line with the free and total bytes of the data's disk, the first and last second of the certificate
# (0 0 without TLS), and advised_buffers.
write_gauges() {
  local directory="$version_dir" figures available total block
  [[ -d "$directory" ]] || directory="$volume_dir"
  if ! figures="$(stat --file-system --format '%a %b %S' "$directory")"; then
    rm -f "$gauges_file" # unknown is better than outdated
    return 1
  fi
  read -r available total block <<<"$figures"
  update_validity
  atomic_write "$gauges_file" "$((available * block)) $((total * block)) $validity $(advised_buffers)"
}

validity='0 0'
validity_of='' # the text of the certificate's file

update_validity() {
  local text='' dates
  [[ ! -s "$certificate_file" ]] || text="$(<"$certificate_file")"
  [[ "$text" != "$validity_of" ]] || return 0
  validity='0 0' validity_of=''
  [[ -n "$text" ]] && dates="$(openssl x509 -noout -startdate -enddate <<<"$text" | cut -d= -f2 | date --file=- +%s)" || return 0
  validity="${dates/$'\n'/ }" validity_of="$text"
}
