#!/usr/bin/env bash
# Measures sends as applications make them, each kind right beside its yardstick: the stock Java producer beside one RocketMQ broker without a replica or
# an fsync; gRPC, follower aliases, nine broker groups and 1,000 connections beside plain sends; large messages beside the disk. Prints a table.
# Its "floor" rows are the same sends to servers that do only the unavoidable work (test/floorbroker, test/emptygrpc), beside the same yardstick.
# The "Raft floor" replicates through hashicorp/raft. A "delayed" floor holds each batch back for 2 ms. The "relay floor" only copies the bytes of
# follower aliases to raftmq's leader and back.
#
#   scripts/speed.sh [ROUNDS [COMMIT]]   default: 5 rounds; with COMMIT, that earlier release is measured too
#
# Let nothing else run meanwhile: a round takes 2 minutes, or 3 with COMMIT. It needs Linux, a JDK 11 or later and Maven. TMPDIR has to be on the disk that is
# meant, with 20 GB free. SECONDS_EACH (2) is the length of a measurement, WARM_UP (60) that of the JVMs' warm-up.
# PORT (25600) to PORT+399 are used, and the default ports on 127.0.0.1 to 127.0.0.3.
set -euo pipefail
cd "$(dirname "$0")/.."

rounds=${1:-5} commit=${2:-} port=${PORT:-25600} each=${SECONDS_EACH:-2}
# shellcheck source=scripts/members.sh
. scripts/members.sh
programs=(raftmq ${commit:+earlier}) children=() rocketmq=
times=(--warmup 1s --duration "${each}s")
declare -A ports=([raftmq]=$port [rocketmq]=$((port + 100)) [earlier]=$((port + 200))
  [floor]=$((port + 300)) ['delayed floor']=$((port + 310))
  ['floor without aliases']=$((port + 320)) ['floor with nine groups']=$((port + 330))
  ['Raft floor']=$((port + 360)) ['delayed Raft floor']=$((port + 370)) ['relay floor']=$((port + 380)) [empty]=$((port + 390)))
declare -A floor_nodes # the processes of each floor

# A round takes these measurements, KIND@SERVER, forwards or backwards in turn. The speed of a shared machine changes within a minute, so those that
# are compared are close together.
measurements=(
  no-aliases@floor no-aliases@raftmq
  'stock 128@'{earlier,raftmq,rocketmq,'Raft floor',floor,'delayed Raft floor','delayed floor'}
  'stock 16@'{earlier,raftmq,rocketmq,'Raft floor',floor,'delayed Raft floor','delayed floor'}
  'stock 1@'{earlier,raftmq,rocketmq,'Raft floor',floor}
  grpc@{earlier,raftmq,floor} plain@{raftmq,earlier} connections@{floor,raftmq,earlier}
  {leader,aliases}@earlier aliases@{raftmq,'relay floor'} leader@raftmq
  {nine-groups,one-group}@earlier {one-group,nine-groups}@raftmq nine-groups@floor
  large@{earlier,raftmq} disk@disk large@floor
)

address() { echo "127.0.0.1:${ports[$1]}"; }

# note MEASUREMENT VALUE adds a row.
note() { printf '%s\t%s\t%s\n' "$round" "$1" "$2" >>"$work/rows"; }

# cpu_ticks prints the machine's CPU time so far: all of it, and the part that the hypervisor gave to other machines.
cpu_ticks() { awk '$1 == "cpu" { for (i = 2; i <= 9; i++) all += $i; print all, $9 }' /proc/stat; }

# await SERVER PID… waits until a server accepts sends, unless one of its processes ends.
await() {
  local deadline=$((SECONDS + 600)) ready pid
  while :; do
    ready=yes
    bench produce -n "$(address "$1")" --messages 1 >/dev/null 2>&1 || ready=
    for pid in "${@:2}"; do kill -0 "$pid" 2>/dev/null && [ $SECONDS -lt $deadline ] || { cat "$work/$1.log" >&2; exit 1; }; done
    [ -z "$ready" ] || return 0
    sleep 0.5
  done
}

# start_floor SERVER [FLAG…] starts the three nodes of test/floorbroker, with empty logs and the timer slack of raftmq's members.
start_floor() {
  local node pids=()
  stop_floor "$1"
  mkdir "$work/$1"
  for node in 0 1 2; do
    (
      echo 1000000 >/proc/$BASHPID/timerslack_ns
      exec setsid "$work/floorbroker" -node $node -port "${ports[$1]}" -dir "$work/$1" "${@:2}" 2>>"$work/$1.log"
    ) &
    pids+=($!)
  done
  floor_nodes[$1]=${pids[*]}
  await "$1" "${pids[@]}"
}

stop_floor() {
  local pid
  for pid in ${floor_nodes[$1]:-}; do kill "$pid" 2>/dev/null && wait "$pid" || true; done
  rm -rf "${work:?}/$1"
}

# start_group PROGRAM starts a new broker group, so that the logs of all rounds need not fit on the disk.
start_group() {
  dir=$work/dev-$1 port=${ports[$1]} group "$work/$1"
  "$raftmq" topic create stock --queues 8 -n "$(address "$1")" >/dev/null
}

# leader_address PROGRAM PORT prints the address of the leader's CLIENT or GRPC port.
leader_address() {
  "$raftmq" dev status --dir "$work/dev-$1" | awk -v name="$2" 'NR == 1 { for (i = 1; i <= NF; i++) at[$i] = i } $at["ROLE"] == "leader" { print $at[name] }'
}

stop_all() {
  trap '' INT TERM HUP # no signal from the terminal reaches the servers, so only this function ends them
  for server in "${!floor_nodes[@]}"; do stop_floor "$server"; done
  [ -z "$rocketmq" ] || kill -CONT -- "-$rocketmq" || true
  kill "${children[@]}" 2>/dev/null || true
  wait
  for program in "${programs[@]}"; do "$raftmq" dev down --wipe --dir "$work/dev-$program" >/dev/null 2>&1 || true; done
  finish
}

# java_rate SERVER TOPIC THREADS SECONDS sets $java_rate to the rate of the stock Java producer.
java_rate() {
  echo "$(address "$1") $2 $3 $4" >&"${producer[1]}"
  until read -r java_rate <&"${producer[0]}" || exit; [[ $java_rate =~ ^[0-9]+$ ]]; do :; done # the client's logger may print too
}

# rocketmq_rate THREADS is java_rate for RocketMQ, which is suspended at all other times and leaves no unwritten data behind.
rocketmq_rate() {
  kill -CONT -- "-$rocketmq"
  await rocketmq "$rocketmq" # its registration may have expired
  java_rate rocketmq stock "$1" "$each"
  kill -STOP -- "-$rocketmq"
  sync
}

# disk_rate prints a third of the rate at which the disk takes synced writes into a file that was written before, in messages of 256 KiB per second.
disk_rate() {
  local write=(dd if=/dev/zero of="$work/disk" bs=4M count=128 conv=notrunc oflag=dsync status=none) from
  "${write[@]}"
  from=$EPOCHREALTIME
  "${write[@]}"
  awk -v from="$from" -v to="$EPOCHREALTIME" 'BEGIN { print 128 * 4 * 4 / (to - from) / 3 }'
  rm "$work/disk"
}

# nine_groups PROGRAM runs only while it is measured, because 27 idle members take noticeable CPU time.
nine_groups() {
  local group
  rm -f "$work/cluster.hcl"
  "$raftmq" config init "$work/cluster.hcl" --hosts 127.0.0.1,127.0.0.2,127.0.0.3 --groups 9 >/dev/null 2>&1
  sed -i 's/^broker .*{$/&\n  store { commitlog_file_size = "64MiB" }/' "$work/cluster.hcl" # releases before 0.5 reserve two segments for each member
  "$work/$1" dev up -c "$work/cluster.hcl" --dir "$dir" >/dev/null
  for group in {0..8}; do # not every release spreads the leaders by itself, and the placement changes the rate
    "$work/$1" raft transfer-leader -c "$work/cluster.hcl" --group "RaftNode0$group" --to "n$((group % 3))" >/dev/null
  done
  rate "nine-groups@$1" produce -n 127.0.0.1:9876 -w 126 --connections 1 "${times[@]}"
  "$raftmq" dev down --wipe --dir "$dir" >/dev/null
}

grpc_endpoint() {
  if [ "$1" = floor ]; then address empty; else leader_address "$1" GRPC; fi
}

measure() { # KIND@SERVER
  local kind=${1%@*} server=${1#*@}
  send() { rate "$kind@$server" "$1" -n "$(address "$server")" "${@:2}" "${times[@]}"; }
  case $1 in
    stock*@rocketmq) rocketmq_rate "${kind#* }"; note "$1" "$java_rate" ;;
    stock*) java_rate "$server" stock "${kind#* }" "$each"; note "$1" "$java_rate" ;;
    no-aliases@*) java_rate "${server/floor/floor without aliases}" no-aliases 128 "$each"; note "$1" "$java_rate" ;;
    grpc@*) send receive --endpoint "$(grpc_endpoint "$server")" -w 1024 --timeout 10s ;;
    plain@*) send produce -w 1024 ;;
    connections@*) send produce -w 1000 --connections 1000 ;;
    aliases@*) send produce -w 1024 --connections 1 --aliases ;;
    leader@*) send produce -w 1024 --connections 3 ;;
    one-group@*) send produce -w 126 --connections 1 ;;
    nine-groups@floor) rate "$1" produce -n "$(address 'floor with nine groups')" -w 126 --connections 1 "${times[@]}" ;;
    nine-groups@*) nine_groups "$server" ;;
    large@*) send produce --topic large --size 256KiB -w 16 ;;
    disk@*) note "$1" "$(disk_rate)" ;;
  esac
}

# row TITLE KIND YARDSTICK prints a row for each server that was measured. A yardstick that ends in @ is one of the same program; for a floor, of raftmq.
row() {
  local server
  for server in "${programs[@]}" floor 'delayed floor' 'Raft floor' 'delayed Raft floor' 'relay floor'; do
    ratios "${3/%@/@${server/*floor/raftmq}}" "$2@$server" | sed "s/^| [^|]*/| $1 | ${server/earlier/$commit} /"
  done
}

build "$raftmq"
CGO_ENABLED=0 go build -trimpath -o "$work" ./test/floorbroker ./test/emptygrpc
if [ -n "$commit" ]; then
  mkdir "$work/source"
  git archive "$commit" | tar -x -C "$work/source"
  (cd "$work/source" && build "$work/earlier")
fi
trap stop_all EXIT
# Every server gets a session of its own, as the members of "raftmq dev up" do. Linux schedules each session as one group (autogroup), and a server that
# shares the producer's session reaches a different rate.
setsid scripts/peers/rocketmq/single.sh "${ports[rocketmq]}" "$work/peer" >"$work/rocketmq.log" 2>&1 </dev/null &
rocketmq=$! children+=($!)
setsid "$work/emptygrpc" "$(address empty)" &
children+=($!)
start_floor floor -aliases
start_floor 'delayed floor' -aliases -delay 2ms
start_floor 'Raft floor' -aliases -raft
start_floor 'delayed Raft floor' -aliases -raft -delay 2ms
start_floor 'floor without aliases'
start_floor 'floor with nine groups' -groups 9
await rocketmq "$rocketmq"
"$raftmq" topic create stock --queues 8 -n "$(address rocketmq)" >/dev/null
coproc producer { exec java -Xmx1g -Duser.home="$work" -cp "$work/peer/lib/*" scripts/peers/stock/Producer.java; }
children+=($!)
say "warming up the JVMs"
for threads in 16 1 128 1; do java_rate rocketmq stock $threads $((${WARM_UP:-60} / 4)); done # one thread leaves a core to the compilers
kill -STOP -- "-$rocketmq"
sync

ticks_before=$(cpu_ticks)
for round in $(seq "$rounds"); do
  say "round $round"
  for program in "${programs[@]}"; do start_group "$program"; done
  "$raftmq" topic create no-aliases --queues 8 --follower-aliases off >/dev/null
  bench produce --messages 1 >/dev/null # creates the topic, which the relay floor cannot
  leader=$(leader_address raftmq CLIENT)
  start_floor 'relay floor' -aliases -leader "${leader:?raftmq has no leader}"
  for i in "${!measurements[@]}"; do
    measurement=${measurements[round % 2 ? i : -1 - i]}
    [[ -z $commit && $measurement = *@earlier ]] || measure "$measurement"
  done
done

echo "$ticks_before $(cpu_ticks)" | awk '{ printf "CPU steal time: %.0f %%\n\n", 100 * ($4 - $2) / ($3 - $1) }'
echo '| Sends | Server | Ratio, median (lowest–highest) | msg/s, median |'
echo '|---|---|---|---|'
for threads in 128 16 1; do row "stock Java producer with $threads in flight, beside one RocketMQ broker" "stock $threads" "stock $threads@rocketmq"; done
row "stock Java producer with 128 in flight and no follower aliases, beside the same" no-aliases "stock 128@rocketmq"
row "gRPC, beside remoting" grpc plain@
row "through follower aliases, beside the leader alone" aliases leader@
row "nine broker groups, beside one" nine-groups one-group@
row "1,000 connections, beside four" connections plain@
row "256 KiB, beside a third of the disk's rate" large disk@disk
if [ -n "$commit" ]; then
  printf '\n| Sends | Ratio to %s, median (lowest–highest) | msg/s, median |\n|---|---|---|\n' "$commit"
  for kind in "stock 128" "stock 16" "stock 1" plain grpc aliases leader connections large one-group nine-groups; do
    ratios "$kind@earlier" "$kind@raftmq" | sed 's/@raftmq//'
  done
fi
