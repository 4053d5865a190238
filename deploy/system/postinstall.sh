#!/bin/sh
# After an installation or an upgrade. Nothing is started or stopped: what runs goes on with the former program until it is restarted.
set -e

if ! getent passwd raftmq >/dev/null; then
  useradd --system --user-group --home-dir /var/lib/raftmq --no-create-home --shell /usr/sbin/nologin raftmq
fi
if [ ! -d /var/lib/raftmq ]; then
  install -d -o raftmq -g raftmq /var/lib/raftmq
fi
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload
  # The range of 10-raftmq.conf, which applies from the next boot on. Other reservations stay. A container may refuse the write.
  reserved=/proc/sys/net/ipv4/ip_local_reserved_ports
  { ports=$(cat $reserved) && echo "${ports:+$ports,}40900-41099" >$reserved; } 2>/dev/null || true
fi
