#!/usr/bin/env bash
# Process 1 of a test host, in namespaces of its own: sshd and a Docker engine. It ends, and all with it, when its input closes.
#
# usage: boot.sh <directory> <name> [<device> <mount point>]
set -Eeuo pipefail

readonly directory=$1 name=$2 device=${3-} mount_point=${4-}
readonly own=/run/host

[[ $$ -eq 1 ]] || {
    echo 'boot.sh covers /run and /tmp; it may run only as process 1 of new namespaces' >&2
    exit 1
}

# copies of the real engine's mounts would keep the disks of other tests mounted
while read -r target; do
    [[ $target != /var/lib/docker/* && $target != /run/docker/* ]] || umount --lazy "$target" || true
done < <(findmnt --list --noheadings --output TARGET | sort --reverse)

mount -t proc proc /proc
mount -t tmpfs -o mode=755 none /run
mkdir /run/sshd "$own"
mount --bind "$directory" "$own"
# a real machine has none of the operator's files
mount -t tmpfs none /tmp
mount -t tmpfs -o mode=700 none /root
mkdir -p "$own/docker/volumes" "$own/etc" /var/lib/docker /etc/docker
mount --bind "$own/docker" /var/lib/docker
# Docker 20.10 derives the engine's id from a key there
mount --bind "$own/etc" /etc/docker
if [[ -n $device ]]; then
    mount -t ext4 -o errors=remount-ro "$device" "$mount_point"
    # Docker would list it as a volume
    rm -rf "$mount_point/lost+found"
fi
hostname "$name"
ip link set lo up
cd /
unset TMPDIR

"$(command -v sshd)" -D -e -f "$own/sshd_config" </dev/null >>"$own/sshd.log" 2>&1 &
# the second socket lets tests look into a host that is cut off
dockerd --host unix:///run/docker.sock --host "unix://$own/docker.sock" \
    --exec-opt native.cgroupdriver=cgroupfs --cgroup-parent "/$name" </dev/null >>"$own/dockerd.log" 2>&1 &

echo ready
while read -r _; do :; done
