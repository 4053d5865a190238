#!/usr/bin/env bash
# Measures sends on this machine: a three-node group that fsyncs before the ack, the same with background flush, and what else is named,
# in alternating runs. Prints medians. Let nothing else run meanwhile.
#
#   scripts/performance.sh [ROUNDS [SIZES]]   default: 5 rounds, bodies of 1KiB,100
#
# PEERS="jetstream rocketmq" adds NATS JetStream, with and without fsync, and Apache RocketMQ with DLedger: scripts/peers has their versions, settings
# and what they need. OTHER=HOST:PORT adds a cluster that speaks RocketMQ's protocol and runs already, by its NameServer.
# CONCURRENCY (1,16,128,1024), SECONDS_EACH (4). TMPDIR is where the data lies: it has to be on the disk that is meant. PORT (25000) to PORT+299 are used.
# `go test -run xxx -bench 'Propose/^sync' ./raftlog` is the limit: the same log, replicated by the same means, without a broker.
set -euo pipefail
cd "$(dirname "$0")/.."

rounds=${1:-5} sizes=${2:-1KiB,100} concurrency=${CONCURRENCY:-1,16,128,1024} seconds=${SECONDS_EACH:-4} port=${PORT:-25000}
work=$(mktemp -d)
raftmq=$work/raftmq
running=() # process groups of the peers

finish() {
  "$raftmq" dev down --wipe --dir "$work/dev" >/dev/null 2>&1 || true
  for group in "${running[@]}"; do end "$group"; done
  rm -rf "$work"
}
trap finish EXIT

# peer NAME PORT [ARGUMENT]: runs scripts/peers/NAME/run.sh in a process group of its own, the last one of running.
peer() {
  set -m
  "scripts/peers/$1/run.sh" "$2" "$work/$1" "${@:3}" >"$work/$1.log" 2>&1 </dev/null &
  running+=($!)
  set +m
}

end() { # GROUP
  kill -CONT -- "-$1" 2>/dev/null || true
  kill "$1" 2>/dev/null || true
  wait "$1" 2>/dev/null || true
}

# The rows of a measurement: name, size, in flight, msg/s, p50, p99, p99.9.

# measure NAME NAMESRV: what speaks RocketMQ's protocol.
measure() {
  "$raftmq" bench produce -n "$2" -s "$sizes" -w "$concurrency" --warmup 1s --duration "${seconds}s" --no-progress -o csv |
    awk -F, -v OFS='\t' -v name="$1" 'NR > 1 { print name, $4, $5, $11, $15, $17, $18 }' >>"$work/rows"
}

# group FLUSH: measures a fresh group with segments of the default size; dev up makes smaller ones.
group() {
  local flush=
  [ "$1" = sync ] || flush="flush = \"$1\""
  "$raftmq" dev up --dir "$work/dev" --port-base "$port" >/dev/null
  "$raftmq" dev down --dir "$work/dev" >/dev/null
  sed -i "s/commitlog_file_size = .*/$flush/" "$work/dev/cluster.hcl"
  "$raftmq" dev up --dir "$work/dev" >/dev/null
  measure "raftmq $1" "127.0.0.1:$port"
  "$raftmq" dev down --wipe --dir "$work/dev" >/dev/null
}

# jetstream NAME SYNC: measures a fresh cluster.
jetstream() {
  local first=$((port + 100))
  peer jetstream $first "$2"
  "$work/publish" "127.0.0.1:$first,127.0.0.1:$((first + 1)),127.0.0.1:$((first + 2))" "$sizes" "$concurrency" 1s "${seconds}s" |
    sed "s/^/$1\t/" >>"$work/rows" || { cat "$work/jetstream.log" >&2; exit 1; }
  end "${running[-1]}"
  unset 'running[-1]'
}

# rocketmq GROUP: measures the cluster that runs as that process group, and is halted otherwise. A JVM is slow until it has been loaded for a while.
rocketmq() {
  local address=127.0.0.1:$((port + 200)) until=$((SECONDS + 600)) # Maven may have to fetch it first
  kill -CONT -- "-$1" 2>/dev/null || true
  until "$raftmq" bench produce -n "$address" -t warm-up -w 128 --duration 10s --no-progress >"$work/warm-up.log" 2>&1; do
    if ! kill -0 "$1" 2>/dev/null || [ $SECONDS -ge $until ]; then
      cat "$work/rocketmq.log" "$work/warm-up.log" >&2
      exit 1
    fi
    sleep 1
  done
  measure "RocketMQ with DLedger" "$address"
  kill -STOP -- "-$1"
  sync
}

CGO_ENABLED=0 go build -trimpath -o "$raftmq" ./cmd/raftmq
for name in ${PEERS:-}; do
  case $name in
  jetstream) (cd scripts/peers/jetstream && go build -trimpath -o "$work/publish" .) ;;
  rocketmq)
    peer rocketmq $((port + 200))
    rocketmq=${running[-1]}
    ;;
  *) echo "PEERS: there is no $name, only jetstream and rocketmq" >&2; exit 2 ;;
  esac
done

for round in $(seq "$rounds"); do
  echo "round $round, load average $(cut -d' ' -f1 /proc/loadavg)" >&2
  [ -z "${rocketmq:-}" ] || rocketmq "$rocketmq"
  group sync
  group async
  if [ -x "$work/publish" ]; then
    jetstream "JetStream sync always" always
    jetstream "JetStream default" 2m
  fi
  [ -z "${OTHER:-}" ] || measure "$OTHER" "$OTHER"
done

echo '| System | Bytes | In flight | msg/s, median (lowest–highest) | p50, ms | p99, ms | p99.9, ms |'
echo '|---|---|---|---|---|---|---|'
sort -t "$(printf '\t')" -k1,1 -k2,2nr -k3,3n -k4,4n "$work/rows" | awk -F '\t' "$(<scripts/median.awk)"'
  function row() {
    if (n) printf "| %s | %d | %d | %.0f (%.0f–%.0f) | %.2f | %.1f | %.1f |\n", key[1], key[2], key[3], median(rate, n), rate[1], rate[n],
      median(p50, n) / 1000, median(p99, n) / 1000, median(p999, n) / 1000
  }
  $1 != key[1] || $2 != key[2] || $3 != key[3] { row(); n = 0; key[1] = $1; key[2] = $2; key[3] = $3 }
  { n++; rate[n] = $4 + 0; p50[n] = $5 + 0; p99[n] = $6 + 0; p999[n] = $7 + 0 }
  END { row() }'
