# shellcheck shell=bash
# shellcheck disable=SC2034  # used by the other parts
#
# Paths. The volume holds everything that must survive the container. The configuration is generated at every start
# outside the volume, so that a clone never copies it.

node_root="${PGRAFT_ROOT:-}"

cgroup_dir="$node_root/sys/fs/cgroup"
volume_dir="$node_root/var/lib/postgresql"
version_dir="$volume_dir/17"
data_dir="$version_dir/main"
new_data_dir="$version_dir/main.new"      # under construction; never started
restored_dir="$version_dir/main.restored" # from a backup, for initialize
old_data_dir="$version_dir/main.old"      # exists only while a clone replaces it
kept_wal_dir="$version_dir/main.wal"      # left by an interrupted rewind of an earlier image
raft_dir="$volume_dir/pgraft"
cluster_dir="$volume_dir/cluster"

request_file="$cluster_dir/request"
last_resort_file="$cluster_dir/last_resort"
reinit_file="$cluster_dir/copy_anew"
system_identifier_file="$cluster_dir/system_identifier"
initial_cluster_file="$cluster_dir/initial_cluster"
settings_file="$cluster_dir/settings.conf"
tls_file="$cluster_dir/tls"
checksums_file="$cluster_dir/checks"
keep_passwords_file="$cluster_dir/keep_passwords" # of the restored data
sizing_file="$cluster_dir/sizing"                 # what the first deploy found (sizing.sh)
lower_file="$cluster_dir/lower"
backup_plan_file="$cluster_dir/backup.plan"
store_dir="$cluster_dir/backup.d" # pgBackRest finds it by a link in the image
store_file="$store_dir/store.conf"
new_archive_file="$cluster_dir/backup.new" # names the archive that this server may begin
store_certificate_file="$cluster_dir/backup.certificate"
replication_pgpass_file="$cluster_dir/replication.pgpass"
role_conf_file="$raft_dir/role.conf"
rejoin_file="$raft_dir/rejoin"
own_checkpoint_file="$raft_dir/own_checkpoint" # "<timeline> <LSN>" (own-checkpoint.sh)
clones_file="$raft_dir/clones" # how many in a row; the role worker removes it
members_file="$raft_dir/members"
token_file="$raft_dir/formation.token"
consumed_token_file="$raft_dir/formation.consumed"
formed_file="$raft_dir/formed"
established_file="$raft_dir/established"
removed_file="$raft_dir/removed"
promised_file="$raft_dir/promised"
lost_file="$raft_dir/lost"
recover_file="$raft_dir/recover"
marks_file="$raft_dir/marks"
superseded_file="$raft_dir/superseded"
renewed_file="$raft_dir/renewed"

configuration_dir="$node_root/etc/postgresql/17/main"
tls_conf_file="$configuration_dir/tls.conf"
certificate_file="$configuration_dir/server.pem"
links_file="$configuration_dir/links" # the Raft member confirms it in links.used
socket_dir="$node_root/var/run/postgresql"
phase_file="$socket_dir/pgraft-node.phase"
failure_file="$socket_dir/pgraft-node.failure"
crashes_file="$socket_dir/pgraft-node.crashes"
exit_cause_file="$socket_dir/pgraft-node.cause"      # why the last run ended; the extension writes it
copy_output_file="$socket_dir/pgraft-node.copy"      # output of a running or failed pg_basebackup
copy_size_file="$socket_dir/pgraft-node.size"        # least size of a copy, after one was stopped for lack of room
backups_file="$socket_dir/pgraft-node.backups"       # cached output of pgbackrest info
backup_failure_file="$socket_dir/pgraft-node.backup" # why backups fail; removed when they work again
archive_spool_dir="$node_root/var/spool/pgbackrest/archive/pgraft/out" # an .ok file for each archived segment
archiving_file="$node_root/var/spool/pgbackrest/archiving-timeline" # the timeline that this postmaster may archive
backups_dir="$node_root/var/lib/pgbackrest"
restore_dir="$socket_dir/restore"
replay_dir="$restore_dir/replay"
search_file="$socket_dir/pgraft-node.search" # why the last search found no primary (primary.sh)
gauges_file="$node_root/dev/shm/pgraft-node.gauges" # in memory, because it has to tell of a full disk (gauges.sh)
extension_dir="$node_root/usr/share/postgresql/17/extension"
log_file="$node_root/var/log/postgresql/postgresql-17-main.log"
owned_settings_file="$node_root/usr/share/postgresql/17/pgraft_owned_settings"
