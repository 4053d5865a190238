#!/usr/bin/env bash
# Runs a name server and one broker of Apache RocketMQ with its defaults, so without a replica or an fsync, until it is ended. Needs Java and Maven.
#
#   single.sh PORT DIR   name server on PORT, broker on PORT+10, an empty store in DIR. SETTINGS has further lines for broker.conf
[ $# = 2 ] || { sed -n '2,4s/^# \{0,1\}//p' "$0" >&2; exit 2; }
port=$1 dir=$(realpath -m "$2") here=$(cd "$(dirname "$0")" && pwd)
. "$here/java.sh"
fetch
rm -rf "$dir/n0" "$dir/namesrv"

start_namesrv
printf '%s\n' brokerName=broker-a brokerIP1=127.0.0.1 bindAddress=127.0.0.1 "${SETTINGS:-}" >"$dir/n0.conf"
start_broker 0
wait
