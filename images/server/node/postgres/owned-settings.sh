# shellcheck shell=bash
#
# Protects the settings that the cluster owns from being overridden. The extension installs their list.

declare -A owned_settings=()

# load_owned_settings: reads the list once. The first word of each line is a name.
load_owned_settings() {
  local name
  ((${#owned_settings[@]} == 0)) || return 0
  while read -r name _; do
    [[ -z "$name" || "$name" == '#' ]] || owned_settings[$name]=yes
  done <"$owned_settings_file"
}

# is_owned <name>: the name must be in lower case.
is_owned() {
  [[ "$1" == recovery_target* || "$1" == pgraft.* || -n "$1" && -n "${owned_settings[$1]:-}" ]]
}

# discard_overrides: removes owned settings from postgresql.auto.conf, where they would override the cluster's. ALTER
# SYSTEM refuses them, but an older version, pg_basebackup -R or a manual edit may have left some. A cluster with TLS
# also owns the settings of its certificate.
discard_overrides() {
  local file="$data_dir/postgresql.auto.conf" line name kept='' removed=()
  [[ -f "$file" ]] || return 0
  load_owned_settings
  while IFS= read -r line || [[ -n "$line" ]]; do
    name=''
    if [[ "$line" =~ ^[[:space:]]*([A-Za-z0-9_.]+) ]]; then
      name="${BASH_REMATCH[1],,}"
    fi
    if is_owned "$name" || { [[ -n "$name" && " ${tls_settings[*]} " == *" $name "* ]] && has_tls; }; then
      removed+=("$name")
    else
      kept+="$line"$'\n'
    fi
  done <"$file"
  ((${#removed[@]} > 0)) || return 0
  note "removing ${removed[*]} from postgresql.auto.conf: belongs to the cluster (docs/reference/settings.md)"
  durable_write "$file" "$kept"
}

# set_owned_options: fills owned_options with the owned settings of postgresql.conf, as arguments for postgres. Editing
# a file while the server runs cannot override those. The streams' timeouts are left out, because a deploy reloads them.
set_owned_options() {
  local line name value
  load_owned_settings
  owned_options=()
  while IFS= read -r line; do
    [[ "$line" =~ ^([a-z_.]+)" = '"(.*)"'"$ ]] || continue
    name="${BASH_REMATCH[1]}"
    value="${BASH_REMATCH[2]//"''"/"'"}"
    if is_owned "$name" && [[ "$name" != include* && "$name" != wal_*_timeout ]]; then
      owned_options+=(-c "$name=${value//\\\\/\\}")
    fi
  done <"$configuration_dir/postgresql.conf"
}
