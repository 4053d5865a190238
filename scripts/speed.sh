#!/usr/bin/env bash
# Measures sends as applications make them, each kind beside its yardstick in the same round: the stock Java producer beside one RocketMQ broker without a
# replica or an fsync; gRPC, follower aliases, nine broker groups and 1,000 connections beside plain sends; large messages beside the disk. Prints a table.
# Its "floor" rows are the same sends to servers that do only the unavoidable work (test/floorbroker, test/emptygrpc), beside the same yardstick.
# The "delayed floor" also holds each batch back for 2 ms.
#
#   scripts/speed.sh [ROUNDS [COMMIT]]   default: 5 rounds; with COMMIT, that release takes turns with this one
#
# Let nothing else run meanwhile: a round takes 3 minutes, or 4.5 with COMMIT. It needs a JDK 11 or later and Maven. TMPDIR has to be on the disk that is
# meant, with 10 GB free. SECONDS_EACH (3) is the length of a measurement, WARM_UP (60) that of the JVMs' warm-up.
# PORT (25800) to PORT+199 are used, and the default ports on 127.0.0.1 to 127.0.0.3.
set -euo pipefail
cd "$(dirname "$0")/.."

rounds=${1:-5} commit=${2:-} port=${PORT:-25800} each=${SECONDS_EACH:-3}
# shellcheck source=scripts/members.sh
. scripts/members.sh
peer=127.0.0.1:$((port + 100)) floor=127.0.0.1:$((port + 60)) empty=127.0.0.1:$((port + 90)) programs=(raftmq) servers=()
times=(--warmup 1s --duration "${each}s")

# note KIND VALUE adds a row.
note() { printf '%s\t%s\t%s\n' "$round" "$1" "$2" >>"$work/rows"; }

# java_rate NAMESRV THREADS SECONDS [TOPIC] sets $java_rate to the rate of the stock Java producer.
java_rate() {
  echo "$1 ${4:-stock} $2 $3" >&"${producer[1]}"
  until read -r java_rate <&"${producer[0]}" || exit; [[ $java_rate =~ ^[0-9]+$ ]]; do :; done # the client's logger may print too
}

# stock NAMESRV SYSTEM measures the stock Java producer.
stock() {
  local threads
  for threads in 1 16 128; do
    java_rate "$1" $threads "$each"
    note "stock $threads@$2" "$java_rate"
  done
}

# disk measures how fast the disk takes synced writes into a file that was written before. Three members share that.
disk() {
  local write=(dd if=/dev/zero of="$work/disk" bs=4M count=128 conv=notrunc oflag=dsync status=none) from
  "${write[@]}"
  from=$EPOCHREALTIME
  "${write[@]}"
  note disk "$(awk -v from="$from" -v to="$EPOCHREALTIME" 'BEGIN { print 128 * 4 * 4 / (to - from) / 3 }')" # in messages of 256 KiB
  rm "$work/disk"
}

# spread_leaders PROGRAM GROUPS gives the nodes the leaders in turn. Not every release does that by itself, and the placement changes the rate.
spread_leaders() {
  local group
  for ((group = 0; group < $2; group++)); do
    "$work/$1" raft transfer-leader -c "$work/cluster.hcl" --group "RaftNode0$group" --to "n$((group % 3))" >/dev/null
  done
}

measure() { # PROGRAM
  local endpoint groups
  group "$work/$1"
  "$raftmq" topic create stock --queues 8 >/dev/null
  stock "$NAMESRV_ADDR" "$1"
  if [ "$1" = raftmq ]; then # not every release can turn aliases off for a topic
    "$raftmq" topic create direct --queues 8 --follower-aliases off >/dev/null
    java_rate "$NAMESRV_ADDR" 128 "$each" direct
    note direct@raftmq "$java_rate"
  fi
  rate "plain@$1" produce -w 1024 "${times[@]}"
  endpoint=$("$raftmq" dev status --dir "$dir" | awk '$3 == "leader" { print $9 }')
  rate "grpc@$1" receive --endpoint "$endpoint" -w 1024 --timeout 10s "${times[@]}"
  rate "aliases@$1" produce -w 1024 --connections 1 --aliases "${times[@]}"
  rate "leader@$1" produce -w 1024 --connections 3 "${times[@]}"
  rate "connections@$1" produce -w 1000 --connections 1000 "${times[@]}"
  rate "large@$1" produce --topic large --size 256KiB -w 16 "${times[@]}"
  "$raftmq" dev down --wipe --dir "$dir" >/dev/null
  for groups in 1 9; do
    rm -f "$work/cluster.hcl"
    "$raftmq" config init "$work/cluster.hcl" --hosts 127.0.0.1,127.0.0.2,127.0.0.3 --groups $groups >/dev/null 2>&1
    sed -i 's/^broker .*{$/&\n  store { commitlog_file_size = "64MiB" }/' "$work/cluster.hcl" # releases before 0.5 reserve two segments for each member
    "$work/$1" dev up -c "$work/cluster.hcl" --dir "$dir" >/dev/null
    spread_leaders "$1" $groups
    rate "$groups groups@$1" produce -n 127.0.0.1:9876 -w 126 --connections 1 "${times[@]}"
    "$raftmq" dev down --wipe --dir "$dir" >/dev/null
  done
}

stop_servers() {
  [ ${#servers[@]} = 0 ] || { kill "${servers[@]}"; wait "${servers[@]}"; } 2>/dev/null || true
  servers=()
}

# floor_brokers [FLAG…] starts the three nodes of test/floorbroker.
floor_brokers() {
  local node
  stop_servers
  rm -rf "$work/floor"
  mkdir "$work/floor"
  for node in 0 1 2; do
    "$work/floorbroker" -node $node -port "${floor#*:}" -dir "$work/floor" "$@" 2>>"$work/floor.log" &
    servers+=($!)
  done
  until bench produce -n "$floor" --messages 100 >/dev/null 2>&1; do
    kill -0 "${servers[@]}" || { cat "$work/floor.log" >&2; exit 1; }
    sleep 0.1
  done
}

measure_floors() {
  floor_brokers -aliases
  stock "$floor" floor
  floor_brokers -aliases -delay 2ms
  stock "$floor" "delayed floor"
  floor_brokers
  java_rate "$floor" 128 "$each"
  note direct@floor "$java_rate"
  rate connections@floor produce -n "$floor" -w 1000 --connections 1000 "${times[@]}"
  rate large@floor produce -n "$floor" --size 256KiB -w 16 "${times[@]}"
  "$work/emptygrpc" "$empty" &
  servers+=($!)
  until bench receive -n "$floor" --endpoint "$empty" --messages 1 >/dev/null 2>&1; do kill -0 $!; sleep 0.1; done
  rate grpc@floor receive -n "$floor" --endpoint "$empty" -w 1024 --timeout 10s "${times[@]}"
  floor_brokers -groups 9
  rate "9 groups@floor" produce -n "$floor" -w 126 --connections 1 "${times[@]}"
  stop_servers
}

# row TITLE KIND YARDSTICK prints a row for each server that was measured. A yardstick that ends in @ is one of the same program; for a floor, of raftmq.
row() {
  local server
  for server in "${programs[@]}" floor "delayed floor"; do
    ratios "${3/%@/@${server/*floor/raftmq}}" "$2@$server" | sed "s/^| [^|]*/| $1 | $server /"
  done
}

build "$raftmq"
CGO_ENABLED=0 go build -trimpath -o "$work" ./test/floorbroker ./test/emptygrpc
if [ -n "$commit" ]; then
  mkdir "$work/source"
  git archive "$commit" | tar -x -C "$work/source"
  (cd "$work/source" && build "$work/$commit")
  programs+=("$commit")
fi
set -m
scripts/peers/rocketmq/single.sh $((port + 100)) "$work/peer" >"$work/peer.log" 2>&1 </dev/null &
rocketmq=$!
set +m
trap 'kill -CONT -- "-$rocketmq"; kill "$rocketmq"; wait; finish' EXIT
until bench produce -n "$peer" --messages 1 >/dev/null 2>&1; do
  kill -0 "$rocketmq" 2>/dev/null && [ $SECONDS -lt 600 ] || { cat "$work/peer.log" >&2; exit 1; }
  sleep 1
done
"$raftmq" topic create stock --queues 8 -n "$peer" >/dev/null
coproc producer { exec java -Xmx1g -Duser.home="$work" -cp "$work/peer/lib/*" scripts/peers/stock/Producer.java; }
# shellcheck disable=SC2154
trap 'stop_servers; kill -CONT -- "-$rocketmq"; kill "$rocketmq" "$producer_PID"; wait; finish' EXIT
say "warming up the JVMs"
for threads in 16 1 128 1; do java_rate "$peer" $threads $((${WARM_UP:-60} / 4)); done # one thread leaves a core to the compilers

for round in $(seq "$rounds"); do
  say "round $round, RocketMQ"
  kill -CONT -- "-$rocketmq"
  until bench produce -n "$peer" --messages 1 >/dev/null 2>&1; do sleep 1; done # its registration may have expired
  stock "$peer" rocketmq
  kill -STOP -- "-$rocketmq"
  sync
  disk
  say "round $round, floors"
  measure_floors
  for turn in "${!programs[@]}"; do
    program=${programs[(round + turn) % ${#programs[@]}]} # each goes first in every other round
    say "round $round, $program"
    measure "$program"
  done
done

echo '| Sends | Build | Ratio, median (lowest–highest) | msg/s |'
echo '|---|---|---|---|'
for threads in 128 16 1; do row "stock Java producer with $threads in flight, beside one RocketMQ broker" "stock $threads" "stock $threads@rocketmq"; done
row "the same with 128 in flight and follower aliases off" direct "stock 128@rocketmq"
row "gRPC, beside remoting" grpc plain@
row "through follower aliases, beside the leader alone" aliases leader@
row "nine broker groups, beside one" "9 groups" "1 groups@"
row "1,000 connections, beside four" connections plain@
row "256 KiB, beside a third of the disk's rate" large disk
if [ -n "$commit" ]; then
  printf '\n| Sends | Ratio to %s, median (lowest–highest) | msg/s |\n|---|---|---|\n' "$commit"
  for kind in "stock 128" "stock 16" "stock 1" plain grpc aliases leader connections large "1 groups" "9 groups"; do
    ratios "$kind@$commit" "$kind@raftmq" | sed 's/@raftmq//'
  done
fi
