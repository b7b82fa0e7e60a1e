#!/usr/bin/env bash
# The firmware of a test machine: as process 1 of new namespaces, it mounts the machine's disk and becomes its systemd.
#
# usage: boot.sh <name> <mount point> <root disk>
set -Eeuo pipefail

readonly name=$1 root=$2 disk=$3

[[ $$ -eq 1 ]] || {
    echo 'boot.sh changes its root; it may run only as process 1 of new namespaces' >&2
    exit 1
}

# systemd needs version 2 of the control groups, which a machine with both versions mounts beside the others
group=$(findmnt --noheadings --first-only --types cgroup2 --output TARGET)/$name
mkdir "$group"
echo 0 >"$group/cgroup.procs"

mount -t ext4 "$disk" "$root"
cd "$root"
mount -t tmpfs -o mode=755 none run
mount -t tmpfs -o mode=755 none dev
cp --archive /dev/{null,zero,full,random,urandom,tty} dev/
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=666,gid=5,mode=620 none dev/pts
ln -s pts/ptmx dev/ptmx
mount -t tmpfs none dev/shm

# The kernel is shared. So of its settings the machine may change only those of its own network.
mount -t sysfs -o ro none sys
mount -t proc none proc
mount --bind proc/sys proc/sys
mount --bind proc/sys/net proc/sys/net
mount -o remount,bind,ro proc/sys
[[ ! -e proc/sysrq-trigger ]] || mount --bind -o ro proc/sysrq-trigger proc/sysrq-trigger
cat proc/sys/kernel/random/uuid >run/boot_id
mount --bind -o ro run/boot_id proc/sys/kernel/random/boot_id

pivot_root . mnt
hash -r
umount --lazy /mnt
mount --make-rshared /

echo ready
# the address is there before systemd starts, as network-online.target would see to
until [[ -n $(ip -4 -brief address show eth0 up 2>/dev/null) ]]; do sleep 0.05; done

readonly beyond_the_machine=-sys_time,-sys_module,-sys_rawio,-syslog,-wake_alarm,-audit_control,-audit_read,-mac_admin,-mac_override
exec unshare --cgroup env -i container=other /bin/sh -ec \
    "mount -t cgroup2 none /sys/fs/cgroup; exec setpriv --bounding-set $beyond_the_machine /sbin/init"
