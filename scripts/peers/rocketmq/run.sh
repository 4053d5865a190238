#!/usr/bin/env bash
# Runs a name server and three brokers of Apache RocketMQ with DLedger until it is ended. Needs Java 8 or newer, Maven and Maven Central.
#
#   run.sh PORT DIR   name server on PORT, brokers on PORT+10, +20 and +30, an empty store in DIR; a leader is there after half a minute
#
# HEAP (2g) and DIRECT (1g) are the memory of each broker. DLedger itself listens on PORT+15, +25 and +35 of all interfaces.
[ $# = 2 ] || { sed -n '2,6s/^# \{0,1\}//p' "$0" >&2; exit 2; }
port=$1 dir=$(realpath -m "$2") here=$(cd "$(dirname "$0")" && pwd)
. "$here/java.sh"
fetch
rm -rf "$dir"/n[012] "$dir/namesrv"

start_namesrv
peers="n0-127.0.0.1:$((port + 15));n1-127.0.0.1:$((port + 25));n2-127.0.0.1:$((port + 35))"
for i in 0 1 2; do
  { cat "$here/broker.conf"; printf '%s\n' "dLegerPeers=$peers" "dLegerSelfId=n$i"; } >"$dir/n$i.conf"
  start_broker $i
done
wait
