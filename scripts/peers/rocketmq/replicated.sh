#!/usr/bin/env bash
# Runs a name server, a master and two slaves of Apache RocketMQ until it is ended. A send waits for the master and one slave. Needs Java and Maven.
#
#   replicated.sh PORT DIR [FLUSH]   name server on PORT, brokers on PORT+10, +20 and +30, empty stores in DIR; FLUSH is SYNC_FLUSH (the default) or ASYNC_FLUSH
#
# HEAP (2g) and DIRECT (1g) are the memory of each broker. Replication listens on PORT+11, +21 and +31 of all interfaces.
flush=${3:-SYNC_FLUSH}
[[ $# = [23] && $flush =~ ^A?SYNC_FLUSH$ ]] || { sed -n '2,6s/^# \{0,1\}//p' "$0" >&2; exit 2; }
port=$1 dir=$(realpath -m "$2") here=$(cd "$(dirname "$0")" && pwd)
. "$here/java.sh"
fetch
rm -rf "$dir"/n[012]/* "$dir/namesrv" # the directories may be mount points

start_namesrv
roles=(SYNC_MASTER SLAVE SLAVE)
for i in 0 1 2; do
  printf '%s\n' brokerName=broker-a brokerIP1=127.0.0.1 brokerIP2=127.0.0.1 bindAddress=127.0.0.1 "haListenPort=$((port + 10 * i + 11))" \
    "brokerId=$i" "brokerRole=${roles[i]}" "flushDiskType=$flush" totalReplicas=3 inSyncReplicas=2 >"$dir/n$i.conf"
  start_broker $i
done
wait
