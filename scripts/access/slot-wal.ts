/**
 * A condition on a row of pg_replication_slots: the server has the WAL that the slot needs. `wal_status` does not tell,
 * since it knows only of segments that the running server has removed, and a clone never had the older ones.
 */
export const slotHasItsWal = `restart_lsn - '0/0' >= pg_size_bytes(current_setting('wal_segment_size')) *
  (select min((pg_split_walfile_name(name)).segment_number) from pg_ls_waldir() where name ~ '^[0-9A-F]{24}$')`;
