# shellcheck shell=bash
#
# The periodic work beside the main loop, in a child of the entry point. What fails is tried again in the next round.

run_upkeep() {
  trap - ERR EXIT TERM
  open_idle_pipe
  while true; do
    write_gauges || true
    measure_clone_room || true
    for _ in 1 2 3 4 5; do
      tick 2
      watch_wal_queue || true
    done
    update_wal_limits || true
    remove_spare_wal || true
    watch_full_disk || true
    watch_takeover || true
    end_dead_clients || true
    (remove_needless_copies) || true
    (tidy_upgrade) || true
  done
}
