/**
 * Why the cluster manages each setting of images/server/pgraft/server/owned_settings, for the settings page and for the
 * errors of a deploy. That file has shorter reasons, which the servers print. Pure.
 */

/** Each reason is one sentence in Markdown, without its first capital and its full stop, so that a message can quote it. */
const groups: readonly (readonly [names: readonly string[], reason: string])[] = [
  [['shared_preload_libraries'], 'every server must load the library pgraft, which runs Raft'],
  [['wal_level'], 'all servers need the same value, because any of them can become the primary'],
  [
    ['io_method'],
    'a deploy first tests whether PostgreSQL starts with the value, because Docker usually forbids the method `io_uring`',
  ],
  [
    ['max_connections', 'max_worker_processes', 'max_prepared_transactions', 'max_locks_per_transaction'],
    'a standby stops replaying the WAL if its value is lower than that of the primary, so a deploy changes the servers in a safe order',
  ],
  [
    ['wal_sender_timeout', 'wal_receiver_timeout'],
    'a deploy refuses less than 10 seconds, because a slow disk could then break the connection between a standby and the primary',
  ],
  [
    ['listen_addresses'],
    'each server must listen at the address at which the clients and the other servers expect to reach it',
  ],
  [['port'], 'you choose the port for clients with the setting `postgresPort`'],
  [
    ['unix_socket_directories'],
    "the cluster's commands and the container's health check expect PostgreSQL's socket in a fixed directory",
  ],
  [['data_directory'], "the data must stay in the server's Docker volume, which is kept when the container is replaced"],
  [
    ['config_file', 'hba_file', 'ident_file'],
    "a server writes its configuration files from the cluster's settings each time it starts, and must use those files",
  ],
  [['cluster_name'], 'each server uses its own name as the value'],
  [['password_encryption'], 'passwords must be stored for SCRAM, because the servers accept no other kind of password login'],
  [['external_pid_file'], 'a container runs only one server, so nothing needs a second file with its process id'],
  [['hot_standby'], 'every server starts as a standby, and must answer queries while it is one'],
  [['full_page_writes', 'fsync'], 'a crash could lose or damage committed data if this protection were off'],
  [
    ['data_sync_retry'],
    'a server must stop when it fails to flush data to disk, because a second attempt can report success although the data is lost',
  ],
  [
    ['ignore_invalid_pages'],
    'a server with damaged data must get a new copy from another server, and must not go on with the damage',
  ],
  [['wal_log_hints'], '`pg_rewind` relies on this setting to turn a former primary into a standby after a failover'],
  [
    ['max_replication_slots', 'max_wal_senders', 'max_active_replication_origins'],
    'the value is computed from the setting `maxConsumers`, and includes what the servers need for themselves',
  ],
  [
    ['idle_replication_slot_timeout'],
    'a timeout would invalidate the replication slot of an absent server, which keeps the WAL that this server needs when it returns',
  ],
  [
    ['wal_receiver_status_interval'],
    'the standbys must report their progress to the primary often, because commits wait for those reports',
  ],
  [
    ['primary_conninfo', 'primary_slot_name'],
    'the servers elect the primary, and each standby then connects to the elected server by itself',
  ],
  [
    ['synchronous_standby_names'],
    'the primary keeps this list up to date as servers join and leave, so that each commit waits for a majority of the servers',
  ],
  [
    ['synchronous_commit'],
    'the default for all sessions must stay `on`, so that a commit succeeds only when a majority of the servers have it on disk',
  ],
  [
    ['restart_after_crash'],
    'the cluster itself restarts a crashed server as a standby, because another server may have become the primary in the meantime',
  ],
  [['restore_command'], 'a standby must get its WAL from the elected primary, and not from a source of your own'],
  [
    ['recovery_end_command'],
    'a new primary would have to wait for this command before it accepts writes, which would delay every failover',
  ],
  [['archive_cleanup_command'], 'each server removes the WAL that it no longer needs by itself'],
  [
    ['logging_collector', 'log_destination'],
    'a server always writes its log both to the output that `docker logs` shows and to one log file',
  ],
  [
    ['include', 'include_dir', 'include_if_exists'],
    'an included file could override the settings that the cluster manages',
  ],
];

export const ownedReasons: ReadonlyMap<string, string> = new Map(
  groups.flatMap(([names, reason]) => names.map((name) => [name, reason] as const)),
);

/** For every setting whose name begins with `recovery_target`. */
export const recoveryTargetReason = 'a standby must replay all of the WAL, and a recovery target would stop it early';
