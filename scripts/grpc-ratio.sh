#!/usr/bin/env bash
# Compares gRPC with remoting on a three-node group: this tree, an earlier binary, and a gRPC server that does no work (test/emptygrpc), in alternating
# runs with this tree's load generator. Prints medians. It needs Linux. Let nothing else run meanwhile.
#
#   scripts/grpc-ratio.sh EARLIER_BINARY [ROUNDS]   default: 5 rounds
#
# CONCURRENCY (1024). ROLE (leader) is that of the member whose gRPC port is used. TMPDIR is where the data lies. PORT (25000) to PORT+199 are used.
set -euo pipefail
[ -x "${1:-}" ] || { sed -n '5,7s/^# \{0,1\}//p' "$0" >&2; exit 2; }
earlier=$(realpath "$1") rounds=${2:-5} port=${PORT:-25000}
cd "$(dirname "$0")/.."

work=$(mktemp -d)
raftmq=$work/raftmq empty=
finish() {
  [ -z "$empty" ] || kill "$empty"
  "$raftmq" dev down --wipe --dir "$work/dev" >/dev/null 2>&1 || true
  wait
  rm -rf "$work"
}
trap finish EXIT

# family PID: that process and its children, such as the member of a supervisor.
family() { echo "$1" $(pgrep -P "$1"); }

# sample PIDS...: appends the time to samples, and the CPU time of each list of processes. It starts no process, so that it takes no time.
sample() {
  local now pids pid stat ticks
  read -r now _ </proc/uptime
  samples+=" $now"
  for pids; do
    ticks=0
    for pid in $pids; do
      read -ra stat <"/proc/$pid/stat"
      ticks=$((ticks + stat[13] + stat[14]))
    done
    samples+=" $ticks"
  done
}

# load SYSTEM PROTOCOL SERVER_PID ARGUMENT...: adds a row for each step. CPU time is sampled while messages are sent.
load() {
  local system=$1 protocol=$2 server others= samples= generator member
  server=$(family "$3")
  while read -r member _; do [ "$member" = "$3" ] || others+=" $(family "$member")"; done <"$work/nodes"
  shift 3
  runs=$((runs + 1))
  "$raftmq" bench "$@" -n "127.0.0.1:$port" -t "load-$runs" -w "${CONCURRENCY:-1024}" --warmup 1s --duration 4s --timeout 10s --no-progress -o csv >"$work/csv" &
  generator=$!
  sleep 1.5
  sample "$server" "$others" $generator
  sleep 3
  sample "$server" "$others" $generator
  wait $generator
  awk -F, -v OFS='\t' -v name="$system" -v protocol="$protocol" -v samples="$samples" -v hz="$(getconf CLK_TCK)" '
    function micros(i) { return NR == 2 ? (s[i + 4] - s[i]) / hz / (s[5] - s[1]) / $11 * 1e6 : "" }
    NR == 1 { split(samples, s, " ") }
    NR > 1 { print name, protocol " " (NR == 2 ? "send" : NR == 3 ? "receive" : "acknowledge"), $11, micros(2), micros(3), micros(4) }' "$work/csv" >>"$work/rows"
}

# measure SYSTEM BINARY: leaves its cluster running.
measure() {
  "$2" dev up --dir "$work/dev" --port-base "$port" >/dev/null
  "$2" dev status --dir "$work/dev" -o json | tr -d ' "' | tr ',' '\n' |
    awk -F: '$1 == "pid" { pid = $2 } $1 == "role" { role = $2 } $1 == "grpc" { print pid, role, $2 ":" $3 }' >"$work/nodes"
  read -r pid _ < <(grep ' leader ' "$work/nodes")
  load "$1" remoting "$pid" produce
  read -r pid _ endpoint < <(grep " ${ROLE:-leader} " "$work/nodes")
  load "$1" gRPC "$pid" receive --endpoint "$endpoint"
}

CGO_ENABLED=0 go build -trimpath -o "$work/" ./cmd/raftmq ./test/emptygrpc
"$work/emptygrpc" "127.0.0.1:$((port + 190))" &
empty=$! runs=0
for round in $(seq "$rounds"); do
  echo "round $round, load average $(cut -d' ' -f1 /proc/loadavg)" >&2
  measure earlier "$earlier"
  "$earlier" dev down --wipe --dir "$work/dev" >/dev/null
  measure 'this tree' "$raftmq"
  load 'empty server' gRPC "$empty" receive --endpoint "127.0.0.1:$((port + 190))" # the generator creates its topic in the cluster
  "$raftmq" dev down --wipe --dir "$work/dev" >/dev/null
done

echo '| System | Step | msg/s | Relative to remoting sends | CPU per message, µs: server | other members | generator |'
echo '|---|---|---|---|---|---|---|'
awk -F '\t' "$(<scripts/median.awk)"'
  function middle(row, column, v, i) {
    for (i = 1; i <= count[row]; i++) v[i] = value[row, column, i] + 0
    return median(v, count[row])
  }
  { row = $1 " | " $2; if (!count[row]++) rows[++n] = row; for (c = 3; c <= 6; c++) value[row, c, count[row]] = $c }
  END {
    for (r = 1; r <= n; r++) {
      row = rows[r]
      if (row ~ /remoting/) remoting = middle(row, 3)
      printf "| %s | %.0f | %.2f |", row, middle(row, 3), middle(row, 3) / remoting
      for (c = 4; c <= 6; c++) printf row ~ /send/ ? " %.1f |" : " |", middle(row, c)
      print ""
    }
  }' "$work/rows"
