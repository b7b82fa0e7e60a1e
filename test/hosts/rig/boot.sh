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
mount --bind "$directory/../hosts" /etc/hosts
cat /proc/sys/kernel/random/uuid >"$own/boot_id"
mount --bind "$own/boot_id" /proc/sys/kernel/random/boot_id

# no command of a test may reach this machine's own reboot
mount -t tmpfs -o mode=755 none /usr/local/sbin
for program in reboot systemctl; do
    install -m 755 "$(dirname "$0")/systemctl.sh" "/usr/local/sbin/$program"
    for real in "/usr/sbin/$program" "/usr/bin/$program"; do
        [[ ! -e $real ]] || mount --bind "/usr/local/sbin/$program" "$real"
    done
done

# a login that is not root, and may reboot
{ cat /etc/passwd; echo 'deploy:*:1700:1700::/tmp:/bin/sh'; } >"$own/passwd"
{ grep -v '^docker:' /etc/group; printf '%s\n' 'deploy:*:1700:' 'docker:*:1701:deploy'; } >"$own/group"
mount --bind "$own/passwd" /etc/passwd
mount --bind "$own/group" /etc/group
mount -t tmpfs -o mode=755 none /etc/sudoers.d
install -m 440 <(echo 'deploy ALL=(root) NOPASSWD: /usr/local/sbin/reboot') /etc/sudoers.d/deploy

# a real machine has none of the operator's files
mount -t tmpfs none /tmp
mount -t tmpfs -o mode=700 none /root
mkdir -p "$own/docker/volumes" "$own/etc" /var/lib/docker /etc/docker
mount --bind "$own/docker" /var/lib/docker
# Docker 20.10 derives the engine's id from a key there
mount --bind "$own/etc" /etc/docker
# the firewall stores its rules there
mkdir -p "$own/local-etc"
mount --bind "$own/local-etc" /usr/local/etc
if [[ -n $device ]]; then
    mount -t ext4 -o errors=remount-ro "$device" "$mount_point"
    # Docker would list it as a volume
    rm -rf "$mount_point/lost+found"
fi
hostname "$name"
ip link set lo up
cd /
unset TMPDIR
[[ ! -e $own/firewall/start.sh ]] || sh -e "$own/firewall/start.sh" </dev/null >&2

"$(command -v sshd)" -D -e -f "$own/sshd_config" </dev/null >>"$own/sshd.log" 2>&1 &
{
    # as after systemd's network-online.target
    until [[ -n $(ip -4 -brief address show eth0 2>/dev/null) ]]; do sleep 0.05; done
    # the second socket lets tests look into a host that is cut off
    exec dockerd --host unix:///run/docker.sock --host "unix://$own/docker.sock" \
        --exec-opt native.cgroupdriver=cgroupfs --cgroup-parent "/$name"
} </dev/null >>"$own/dockerd.log" 2>&1 &

echo ready
while read -r _; do :; done
