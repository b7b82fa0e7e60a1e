#!/usr/bin/env bash
# Makes the folder `root`: Debian 13 as a cloud's image has it, with sshd and the login `deploy`, and without Docker.
set -Eeuo pipefail

unshare --mount mmdebstrap --quiet --variant=minbase \
    --include=systemd,systemd-sysv,dbus,libpam-systemd,openssh-server,sudo,iproute2,procps,ca-certificates,e2fsprogs \
    trixie root 'deb http://deb.debian.org/debian trixie main'

chroot root useradd --create-home --shell /bin/bash --password '*' deploy
install -m 440 <(echo 'deploy ALL=(ALL) NOPASSWD: ALL') root/etc/sudoers.d/deploy
rm root/etc/ssh/ssh_host_*
echo 'HostKey /etc/ssh/host_key' >root/etc/ssh/sshd_config.d/host-key.conf
echo 'Acquire::Languages "none";' >root/etc/apt/apt.conf.d/languages
: >root/etc/machine-id
: >root/etc/resolv.conf
mkdir -p root/var/log/journal

# These would act on the kernel that the machine shares with this one.
chroot root systemctl --quiet mask systemd-{binfmt,modules-load,pstore}.service systemd-journald-audit.socket \
    proc-sys-fs-binfmt_misc.{automount,mount} sys-kernel-{config,debug,tracing}.mount sys-fs-fuse-connections.mount \
    dev-hugepages.mount fstrim.timer e2scrub_all.timer e2scrub_reap.service
# These would wait for a terminal, or take apt's lock at a moment of their own.
chroot root systemctl --quiet mask console-getty.service getty@tty1.service getty-static.service apt-daily{,-upgrade}.timer
