#!/usr/bin/env bash
# Measures what a proxy costs the stock Java producer of the remoting protocol: raftmq's and RocketMQ's, beside direct sends to the same three-node group.
#
#   scripts/measure/proxy.sh [ROUNDS]   default: 5
#
# Runs take turns, and each is compared with the direct one of its round. Let nothing else run meanwhile: a round takes 20 s, after WARM_UP (30) seconds for
# each proxy. It needs Linux, a JDK 25 and Maven. TMPDIR is where the data lies, and TOOLS keeps the jars. PORT (25800) to PORT+199 are used, and RocketMQ's proxy
# listens on all interfaces. With 0 rounds it only fetches and builds.
set -euo pipefail
cd "$(dirname "$0")/../.."

rounds=${1:-5} port=${PORT:-25800} tools=${TOOLS:-${XDG_CACHE_HOME:-$HOME/.cache}/raftmq/proxy}
# shellcheck source=scripts/measure/members.sh
. scripts/measure/members.sh
declare -A address=([direct]=$NAMESRV_ADDR [raftmq]=127.0.0.1:$((port + 80)) [RocketMQ]=127.0.0.1:$((port + 91))) pid=()
trap 'kill $(jobs -p) 2>/dev/null || true; wait; finish' EXIT

scripts/peers/rocketmq/proxy.sh fetch "$tools"
[ -d "$tools/grpc" ] ||
  mvn -q -B -f scripts/peers/rocketmq/pom.xml dependency:copy -Dartifact=org.apache.rocketmq:rocketmq-client-java:5.2.2 -DoutputDirectory="$tools/grpc"
javac -proc:none -cp "$tools/grpc/*:$tools/lib/*" -d "$work/classes" scripts/peers/stock/Producers.java
build "$raftmq"
[ "$rounds" -gt 0 ] || exit 0

# ask COMMAND…: has Producers.java execute a command, and sets $answer.
ask() {
  local status=
  echo "$*" >&"${driver[1]}"
  until [[ $status == ok || $status == error ]]; do read -r status answer <&"${driver[0]}"; done
  [ "$status" = ok ] || { echo "$*: $answer" >&2; exit 1; }
}

# used WAY: hundredths of a second of CPU that its proxy has used.
used() { if [ "$1" = direct ]; then echo 0; else awk '{ print $14 + $15 }' "/proc/${pid[$1]}/stat"; fi; }

resident() { awk '$1 == "VmRSS:" { print int($2 / 1024) }' "/proc/${pid[$1]}/status"; }

# measure WAY: adds a row with the rate of 128 threads, the proxy's µs of CPU per send, the µs per send of one thread, and the failed sends.
measure() {
  local before many ticks
  ask remoting "${address[$1]}" measured
  ask send 128 500
  before=$(used "$1")
  ask send 128 3000
  many=$answer ticks=$(($(used "$1") - before))
  ask send 1 2000
  echo "$round $1 $ticks $many $answer" | awk '{ print $1, $2, $4 / $6, $3 * 1e4 / $4, $9 * 1e6 / $7, $5 + $8 }' >>"$work/rows"
  ask close
}

group "$raftmq"
"$raftmq" topic create measured --follower-aliases off >/dev/null
"$raftmq" proxy --listen "127.0.0.1:$((port + 81))" --remoting-listen "${address[raftmq]}" >"$work/proxy.log" 2>&1 &
pid[raftmq]=$!
mkdir "$work/peer"
ln -s "$tools/lib" "$work/peer/lib"
scripts/peers/rocketmq/proxy.sh $((port + 90)) "$work/peer" "$NAMESRV_ADDR" &
peer=$!
coproc driver { exec java -Duser.home="$work" -cp "$work/classes:$tools/lib/*:$tools/grpc/*" Producers; }
until grep -qs 'startup successfully' "$work/peer/proxy/out"; do
  kill -0 "$peer"
  sleep 0.5
done
pid[RocketMQ]=$(pgrep -P "$peer")

declare -A idle=([direct]=0)
for way in raftmq RocketMQ; do
  say "warming up $way"
  ask remoting "${address[$way]}" measured
  ask send 1 1 # the producer is connected, and idle
  idle[$way]=$(resident $way)
  ask send 128 $((${WARM_UP:-30} * 1000))
  ask close
done
for round in $(seq "$rounds"); do
  say "round $round"
  for way in direct raftmq RocketMQ; do measure $way; done
done

echo '| Way | Sends a second, 128 threads | Share of direct | CPU of the proxy, µs a send | Added latency, µs | Idle memory, MiB | Failed sends |'
echo '|---|--:|--:|--:|--:|--:|--:|'
for way in direct raftmq RocketMQ; do
  awk -v way=$way -v idle="${idle[$way]}" "$(<scripts/measure/median.awk)"'
    $2 == "direct" { direct = $3; plain = $5 }
    $2 == way { rate[++n] = $3; share[n] = $3 / direct; cpu[n] = $4; added[n] = $5 - plain; failed += $6 }
    END {
      middle = median(share, n)
      printf "| %s | %.0f | %.2f (%.2f–%.2f) | %.0f | %.0f | %d | %d |\n", way, median(rate, n), middle, share[1], share[n], median(cpu, n), median(added, n), idle, failed
    }' "$work/rows"
done
