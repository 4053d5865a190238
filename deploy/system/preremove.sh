#!/bin/sh
# Before the removal, for which dpkg says "remove" and rpm 0. An upgrade stops nothing.
set -e

[ "$1" = remove ] || [ "$1" = 0 ] || exit 0
if [ -d /run/systemd/system ]; then
  systemctl stop raftmq-broker.service raftmq-namesrv.service raftmq-proxy.service
fi
if command -v systemctl >/dev/null; then
  systemctl --quiet disable raftmq-broker.service raftmq-namesrv.service raftmq-proxy.service
fi
