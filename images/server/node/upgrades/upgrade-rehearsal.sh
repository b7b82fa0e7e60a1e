# shellcheck shell=bash
#
# Upgrades a copy of the schema in a temporary container without a network, and times what a real upgrade does in its pause.

# rehearse_upgrade: reads the reloadable settings as one line of base64, then the output of pg_dumpall. Prints milliseconds.
rehearse_upgrade() {
  local root reloadable began
  if [[ -z "$node_root" ]]; then
    root="$(mktemp -d)"
    mkdir -p "$root$volume_dir/$former_major"
    PGRAFT_SERVER_DATA="$data_dir" PGRAFT_ROOT="$root" exec "$node_library/pgraft-node" upgrade rehearse
  fi
  enter_trial upgrade
  IFS= read -r reloadable
  begin_trial --data-checksums
  rm "$data_dir/standby.signal"
  mkdir -p "$upgrade_work_dir" "$upgrade_dir"
  base64 --decode <<<"$reloadable" >"$settings_file"
  write_configuration
  load_schema
  make_empty_cluster
  clock
  began="$now"
  (upgrade_convert)
  pack_catalog | unpack_catalog "$upgrade_dir/standby"
  link_relations "$upgrade_dir/standby"
  clock
  printf '%s\n' $((now - began))
}

load_schema() {
  local errors
  start_bare < <(conversion_settings && setting fsync off && setting archive_mode off)
  errors="$(
    grep -avx 'CREATE ROLE postgres;' |
      PGOPTIONS="$superuser_options" psql -Xq --set ON_ERROR_STOP=1 --host "$upgrade_work_dir" --dbname postgres 2>&1 >/dev/null
  )" || fail "the schema cannot be loaded from its dump: $(one_line "${errors#*ERROR:  }")"
  stop_bare
}
