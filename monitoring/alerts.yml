# Alerts for Prometheus, each with what it means and what to do. They need the labels `cluster` and `instance` as prometheus.yml gives them.
#
# severity: critical is for now, warning for today.
groups:
  - name: pgraft
    rules:
      - alert: PgraftNoWrites
        # servers that are down have no metrics, but a target that is not up
        expr: >-
          (max by (cluster) (pgraft_writable) or 0 * max by (cluster) (up{job="pgraft"})) < 1
          unless on (cluster) pgraft_standby_cluster_following
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: Nobody can write to cluster {{ $labels.cluster }}
          description: >-
            No server accepts commits. A failover takes seconds, so a majority of the servers is down, or cut off from the others.
            npx --no-install pgraft-cluster status says which and why; npx --no-install pgraft-cluster start starts what was stopped.

      - alert: PgraftServerDown
        expr: up{job="pgraft"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is down'
          description: >-
            The container is stopped, paused or cut off, and the cluster goes on without it. npx --no-install pgraft-cluster status says which;
            npx --no-install pgraft-cluster start starts it again. After that it catches up by itself.

      - alert: PgraftServerNotServing
        expr: max by (cluster, instance) (pgraft_role{role=~"promoting|rejoining|waiting"}) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} runs, and has not come back into service'
          description: >-
            It is neither the primary nor a standby that replicates. A copy of a large database takes its time: npx --no-install pgraft-cluster status shows
            how far it is, or what it waits for.

      - alert: PgraftFailoverUnsafe
        # the primary's own word; a cluster of one server has no failover
        expr: >-
          pgraft_failover_unsafe_reason == 1
          and on (cluster, instance) pgraft_failover_unsafe_seconds > 120
          and on (cluster, instance) pgraft_writable == 1
          and on (cluster, instance) pgraft_raft_members > 1
        labels: { severity: warning }
        annotations:
          summary: The next failure would be an outage of cluster {{ $labels.cluster }}
          description: >-
            If {{ $labels.instance }} failed now, no other server would take over ({{ $labels.reason }}). npx --no-install pgraft-cluster status says
            under Failover what is missing. Usually a server is down: bring it back before you do anything else to the cluster.

      - alert: PgraftStandbyClusterLags
        expr: pgraft_standby_cluster_lag_seconds - pgraft_standby_cluster_delay_seconds > 300
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} lags behind the source of standby cluster {{ $labels.cluster }}'
          description: >-
            Archived WAL has waited more than five minutes beyond the declared delay, so a promotion would take longer or lose more.
            npx --no-install pgraft-cluster status says whether the replay is slow, or the archive cannot be read.

      - alert: PgraftStandbyClusterNotFollowing
        expr: pgraft_standby_cluster_following == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not follow the source of standby cluster {{ $labels.cluster }}'
          description: >-
            It serves no reads, or gets no further WAL. npx --no-install pgraft-cluster status says why. After a new archive of the source, or a failover
            that has abandoned archived WAL, npx --no-install pgraft-cluster follow restores it.

      - alert: PgraftStandbyClusterNotReady
        # the servers measure every five minutes; PgraftStandbyClusterNotFollowing covers the archive
        expr: max by (cluster, what) (pgraft_standby_cluster_lacks) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Standby cluster {{ $labels.cluster }} lacks {{ $labels.what }} to take over
          description: >-
            Its source was deployed with something that it does not declare, or its own backup store takes no file. npx --no-install pgraft-cluster status
            names what is missing. Declare that here too, and deploy now: after the loss of the source, it would prolong the outage.

      - alert: PgraftLinkBroken
        expr: max by (cluster, from, to, port) (pgraft_link_broken) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.from }} does not reach the {{ $labels.port }} port of {{ $labels.to }} in cluster {{ $labels.cluster }}'
          description: >-
            Both servers run, so check the firewalls and routes between them. npx --no-install pgraft-cluster status names the port, and says whether a
            failover would still work.

      - alert: PgraftRepeatedFailovers
        # each new primary has a new term; switchovers count too
        expr: max by (cluster) (changes(pgraft_raft_term[30m])) >= 3
        labels: { severity: warning }
        annotations:
          summary: Cluster {{ $labels.cluster }} has elected a leader {{ $value }} times in half an hour
          description: >-
            Unless these were your switchovers or deploys, the primary keeps failing, and clients lose their open transactions each time.
            npx --no-install pgraft-cluster status names the cause. A common one is a statement that exceeds the setting memory.

      - alert: PgraftStandbyLags
        expr: pgraft_standby_lag_bytes > 64 * 1024 * 1024
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.standby }} is {{ $value | humanize1024 }}B behind {{ $labels.instance }}'
          description: >-
            It has not stored that much WAL yet, and could not take over with all data. Look for a slow disk or network, or for too
            little processor time (docker stats).

      - alert: PgraftReplayLags
        expr: pg_stat_replication_pg_wal_lsn_diff{application_name=~"replica.*|primary.*"} > 512 * 1024 * 1024
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.application_name }} has {{ $value | humanize1024 }}B of WAL to replay'
          description: >-
            Reads there are out of date, and a failover to it would take longer. Often a long query on that standby holds replay up:
            npx --no-install pgraft-cluster status names the session.

      - alert: PgraftSlotLost
        expr: max by (cluster) (pgraft_logical_slots_lost) > 0
        labels: { severity: critical }
        annotations:
          summary: Cluster {{ $labels.cluster }} has lost a logical slot
          description: >-
            Its consumer may have missed changes, even if it runs on with a new slot. npx --no-install pgraft-cluster status names the slot, the cause, and the
            statement that acknowledges the loss once the consumer has copied its tables again.

      - alert: PgraftSlotUnsafe
        expr: max by (cluster) (pgraft_logical_slots_valid) > min by (cluster) (pgraft_logical_slots_valid)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A failover of cluster {{ $labels.cluster }} can lose a logical slot
          description: >-
            A standby has no copy of it: the slot was made without failover, or its consumer confirms nothing. npx --no-install pgraft-cluster status names
            the slot and the standby. Start the consumer, or drop the slot.

      - alert: PgraftSlotLags
        expr: max by (cluster) (pgraft_logical_slots_wal_limit_ratio) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A logical slot of cluster {{ $labels.cluster }} holds {{ $value | humanizePercentage }} of the WAL that it may
          description: >-
            Its consumer is down or slow, and at 100% the slot is lost. npx --no-install pgraft-cluster status has each slot's lag. Start the consumer, raise
            max_slot_wal_keep_size if the disk has room, or drop the slot.

      - alert: PgraftArchivingLate
        expr: pgraft_archive_waiting_seconds > 600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: WAL of cluster {{ $labels.cluster }} has waited for the archive for {{ $value | humanizeDuration }}
          description: >-
            The backup store takes nothing, or too little. What is written now cannot be restored yet, and WAL fills the disk until it
            is given up. Look whether the store can be reached and has room: docker logs {{ $labels.instance }} has its error.

      - alert: PgraftBackupFailed
        expr: pgraft_backup_failed == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The last backup of cluster {{ $labels.cluster }} failed
          description: npx --no-install pgraft-cluster status has the error. When its cause is gone, npx --no-install pgraft-cluster backup makes one now.

      - alert: PgraftBackupDamaged
        # no delay: the primary soon makes a backup that ends it, and the store has lost files all the same
        expr: pgraft_backup_damaged == 1
        labels: { severity: critical }
        annotations:
          summary: The newest commits of cluster {{ $labels.cluster }} cannot be restored
          description: >-
            The archive is missing, lacks WAL or a file of a backup, or a rehearsal has failed. npx --no-install pgraft-cluster status names the fault and
            what can still be restored. Find out what removes or changes files in the backup store; npx --no-install pgraft-cluster backup makes an intact backup.

      - alert: PgraftRecoveryFilesAtRisk
        # the primary tries again each minute
        expr: pgraft_recovery_files_failed == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The backup store of cluster {{ $labels.cluster }} may lack a file that a recovery needs
          description: >-
            The primary cannot list, read or write the sealed key, the description, a password or a history file of the archive. Without the key,
            no backup can be read once the servers are lost. npx --no-install pgraft-cluster status names the file and the cause.

      - alert: PgraftBackupMissing
        # for a schedule of one a day at least; remove this rule where backups are made by hand. Clusters without the setting `backup` have no such metric
        expr: time() - pgraft_backup_last_timestamp_seconds > 26 * 3600
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: Cluster {{ $labels.cluster }} has had no backup for more than a day
          description: >-
            The last one is older than the schedule asks for, or there is none. npx --no-install pgraft-cluster backups lists them; npx --no-install pgraft-cluster backup makes one,
            or says why that fails.

      - alert: PgraftDiskNearlyFull
        expr: pgraft_volume_free_bytes / pgraft_volume_size_bytes < 0.1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The disk of {{ $labels.instance }} in cluster {{ $labels.cluster }} has {{ $value | humanizePercentage }} left
          description: >-
            Every server on that machine stops when it is full. docker system df shows what Docker has there.
            Never delete files in pg_wal.

      - alert: PgraftDiskFills
        expr: >-
          predict_linear(pgraft_volume_free_bytes[6h], 24 * 3600) < 0
          and pgraft_volume_free_bytes / pgraft_volume_size_bytes < 0.4
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.instance }} in cluster {{ $labels.cluster }} will be full within a day
          description: >-
            At the pace of the last hours. See which database grows (pg_database_size_bytes), and whether WAL waits for the archive.

      - alert: PgraftTransactionAge
        expr: max by (cluster) (pgraft_transaction_age) > 1e9
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Cluster {{ $labels.cluster }} has unfrozen rows that are {{ $value | humanize }} transactions old
          description: >-
            Writes stop at two billion. npx --no-install pgraft-cluster status names what holds vacuum back: an open or prepared transaction, or a slot.
            End that, then vacuum the database with the highest age(datfrozenxid).

      - alert: PgraftCertificateExpires
        # 60 days before, or in the last quarter of a short life, as the status warns
        expr: >-
          min by (cluster) (pgraft_certificate_expiry_timestamp_seconds - time() <
          clamp_max((pgraft_certificate_expiry_timestamp_seconds - pgraft_certificate_start_timestamp_seconds) / 4, 60 * 86400))
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: The TLS certificate of cluster {{ $labels.cluster }} expires in {{ $value | humanizeDuration }}
          description: >-
            Clients that verify it fail from then on. npx --no-install pgraft-cluster start renews one of the cluster's CA. For your own, replace the files
            that tls names, then deploy.

      - alert: PgraftConnectionsNearlyUsedUp
        expr: >-
          sum by (cluster, instance) (pg_stat_activity_count{backend_type="client backend"})
          / on (cluster, instance) pg_settings_max_connections > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has {{ $value | humanizePercentage }} of its connections in use'
          description: >-
            At 100% it turns clients away. pg_stat_activity shows whose they are. Let the application use a pool, or the cluster's pooler
            (docs/reference/pooler.md); a higher max_connections replaces the servers one after the other.

      - alert: PgraftClientsWait
        # if a pooler reaches no server, PgraftPoolerCutOff or PgraftNoWrites fires
        expr: >-
          (pgraft_lock_longest_wait_seconds
          or pgraft_pooler_longest_wait_seconds and pgraft_pooler_reaches_server == 1) >= 10
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: >-
            A client has waited {{ $value | humanizeDuration }} for
            {{ if $labels.pooler }}a connection of {{ $labels.pooler }}{{ else }}a lock on {{ $labels.instance }}{{ end }}
          description: >-
            The application is slow or hangs, although the servers work. Often one open transaction blocks the others, until they fill the pool.
            npx --no-install pgraft-cluster diagnose names that session, and the command that ends it.

      - alert: PgraftPoolerCutOff
        # without a primary, PgraftNoWrites fires
        expr: >-
          pgraft_pooler_reaches_server == 0
          and on (cluster) max by (cluster) (pgraft_writable) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.pooler }} does not reach the primary of cluster {{ $labels.cluster }}'
          description: >-
            Its clients hang or are refused, even if its ports accept connections. npx --no-install pgraft-cluster start starts a pooler that is stopped, and
            configures it again. With hosts, check that any firewall of your own on the primary's machine admits the other machines and its own containers
            to the ports of PostgreSQL and of the health checks. npx --no-install pgraft-cluster status says whether Docker has lost its rules.

      - alert: PgraftNoPostgresMetrics
        expr: >-
          pg_up{job="pgraft-postgres"} == 0
          and on (cluster, instance) max by (cluster, instance) (pgraft_role{role=~"primary|standby"}) == 1
          or up{job=~"pgraft-postgres|pgraft-disk"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: PostgreSQL's metrics of {{ $labels.instance }} are missing
          description: >-
            The server serves, but alerts about archiving, backups and connections are blind. npx --no-install pgraft-cluster start starts the exporter,
            or configures it again with a new password; the log of its container has the error.
