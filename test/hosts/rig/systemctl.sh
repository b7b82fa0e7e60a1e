#!/bin/sh
# Stands in for `reboot` and `systemctl` on a test host. TestHost.rebootWhenAsked() does the rest.
case "${0##*/} $*" in
    'reboot ') touch /run/host/reboot ;;
    'systemctl is-enabled docker.service') if [ -e /run/host/docker-disabled ]; then echo disabled; else echo enabled; fi ;;
    *) exit 1 ;;
esac
