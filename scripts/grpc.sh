#!/usr/bin/env bash
# Measures what clients of RocketMQ 5 do on this machine: messages are sent, received and acknowledged through the ports for gRPC of a three-node group, and through
# RocketMQ's proxy 5.5.0 in front of its three brokers with DLedger, in alternating runs. Prints medians. Let nothing else run meanwhile.
#
#   scripts/grpc.sh [ROUNDS]   default: 5 rounds. On two cores, a round takes about three minutes
#
# PEERS= leaves RocketMQ out, which needs what scripts/peers/rocketmq/run.sh says, and 8 GB of memory. CONCURRENCY (1 16 128 1024), SECONDS_EACH (3).
# TMPDIR is where the data lies: it has to be on the disk that is meant. PORT (25000) to PORT+199 are used.
set -euo pipefail
cd "$(dirname "$0")/.."

rounds=${1:-5} concurrency=${CONCURRENCY:-1 16 128 1024} seconds=${SECONDS_EACH:-3} port=${PORT:-25000}
case $rounds in *[!0-9]* | 0 | '') sed -n '5,8s/^# \{0,1\}//p' "$0" >&2; exit 2 ;; esac
# shellcheck source=scripts/members.sh
. scripts/members.sh
unset NAMESRV_ADDR # RocketMQ would read it
peer=$((port + 100)) proxy=$((port + 190)) # its name server, and its port for gRPC
running=() # process groups of RocketMQ

stop_rocketmq() {
  for group in "${running[@]}"; do
    kill -CONT -- "-$group" 2>/dev/null || true
    kill "$group" 2>/dev/null || true
  done
  wait
}
trap 'stop_rocketmq; finish' EXIT

# background COMMAND...: runs it in a process group of its own, the last one of running.
background() {
  set -m
  "$@" >>"$work/rocketmq.log" 2>&1 </dev/null &
  running+=($!)
  set +m
}

# signal NAME: halts or continues RocketMQ.
signal() { for group in "${running[@]}"; do kill "-$1" -- "-$group"; done; }

runs=0
# load NAMESRV ENDPOINT IN_FLIGHT SECONDS: on a topic and with a group of its own.
load() {
  runs=$((runs + 1))
  "$raftmq" bench receive -n "$1" --endpoint "$2" -t "load-$runs" -g "load-$runs" -w "$3" --warmup 1s --duration "$4s" --timeout 10s --no-progress -o csv
}

# measure NAME NAMESRV ENDPOINT
measure() {
  echo "$1" >&2
  load "$2" "$3" "${concurrency// /,}" "$seconds" | awk -F, -v OFS='\t' -v name="$1" 'NR > 1 { print name, $3, $5, $11, $15, $17 }' >>"$work/rows"
}

# ready waits until a message has gone through RocketMQ. A JVM is slow until it has been loaded for a while.
ready() {
  local until=$((SECONDS + 300)) # Maven may have to fetch it first
  until load "127.0.0.1:$peer" "127.0.0.1:$proxy" 128 5 >"$work/warm-up" 2>&1; do
    if [ $SECONDS -ge $until ]; then
      tail -n 20 "$work/rocketmq.log" "$work/warm-up" >&2
      exit 1
    fi
    sleep 1
  done
}

build "$raftmq"
if [ -n "${PEERS-rocketmq}" ]; then
  scripts/peers/rocketmq/proxy.sh fetch "$work/peer"
  background scripts/peers/rocketmq/run.sh "$peer" "$work/peer"
  until "$raftmq" topic create first -n "127.0.0.1:$peer" >>"$work/rocketmq.log" 2>&1; do # the proxy ends if it starts before the brokers
    kill -0 "${running[0]}" 2>/dev/null && [ $SECONDS -lt 600 ] || { tail -n 20 "$work/rocketmq.log" >&2; exit 1; }
    sleep 1
  done
  background scripts/peers/rocketmq/proxy.sh "$proxy" "$work/peer" "127.0.0.1:$peer"
fi

for round in $(seq "$rounds"); do
  say "round $round"
  if [ ${#running[@]} -gt 0 ]; then
    signal CONT
    ready
    measure "RocketMQ, proxy and DLedger" "127.0.0.1:$peer" "127.0.0.1:$proxy"
    signal STOP
    sync
  fi
  "$raftmq" dev up --dir "$dir" --port-base "$port" >/dev/null
  endpoint=$("$raftmq" dev status --dir "$dir" -o json | sed -n 's/.*"grpc": *"\([^"]*\)".*/\1/p' | head -n 1)
  measure raftmq "127.0.0.1:$port" "$endpoint"
  "$raftmq" dev down --wipe --dir "$dir" >/dev/null
done

echo '| System | Step | In flight | msg/s, median (lowest–highest) | p50, ms | p99, ms |'
echo '|---|---|---|---|---|---|'
sort -t "$(printf '\t')" -k1,1 -k2,2r -k3,3n -k4,4n "$work/rows" | awk -F '\t' "$(<scripts/median.awk)"'
  function row() {
    if (n) printf "| %s | %s | %d | %.0f (%.0f–%.0f) | %.2f | %.1f |\n", key[1], key[2], key[3], median(rate, n), rate[1], rate[n], median(p50, n) / 1000, median(p99, n) / 1000
  }
  $1 != key[1] || $2 != key[2] || $3 != key[3] { row(); n = 0; for (i = 1; i <= 3; i++) key[i] = $i }
  { n++; rate[n] = $4 + 0; p50[n] = $5 + 0; p99[n] = $6 + 0 }
  END { row() }'
