#!/usr/bin/env bash
# Runs stock Java clients against three nodes that each have a quarter of a core and 1 GiB, with bursts at twice what
# the nodes can take. Fails if there is an election, a node dies, or an acknowledged message is lost.
#
#   scripts/overload.sh [MINUTES]   default: 10
#
# Needs Linux, root, Java, Maven and 20 GiB of disk. It creates a cgroup for each node (v1 or v2), and removes them
# at the end.
# RAFTMQ (built), PORT (25300), SIZE (32768 bytes), CAPACITY (measured first, in messages a second), CLIENT (5.5.1).
set -euo pipefail
cd "$(dirname "$0")/.."

minutes=${1:-10} port=${PORT:-25300} client=${CLIENT:-5.5.1}
nodes=(n0 n1 n2) quota=25000 period=100000 memory=$((1 << 30))
work=$(mktemp -d)
raftmq=${RAFTMQ:-$work/raftmq} file=$work/dev/cluster.hcl
cgroups=() namesrv=
declare -A pids=()

finish() {
  kill -9 $namesrv "${pids[@]}" 2>/dev/null || true
  wait 2>/dev/null
  [ ${#cgroups[@]} = 0 ] || rmdir "${cgroups[@]}"
  rm -rf "$work"
}
trap finish EXIT

# limit NODE creates the node's cgroups, and lists them in "own".
limit() {
  local name=raftmq-overload-$$-$1 controller
  if [ -f /sys/fs/cgroup/cgroup.controllers ]; then
    own=("/sys/fs/cgroup/$name") # in v2, a cgroup with processes cannot pass controllers on to a child
  else
    own=()
    for controller in cpu memory; do
      own+=("/sys/fs/cgroup/$controller$(awk -F: -v c="(^|,)$controller(,|$)" '$2 ~ c { print $3 }' /proc/self/cgroup)/$name")
    done
  fi
  mkdir "${own[@]}"
  cgroups+=("${own[@]}")
  if [ ${#own[@]} = 1 ]; then
    echo "$quota $period" >"${own[0]}/cpu.max"
    echo $memory >"${own[0]}/memory.max"
  else
    echo $period >"${own[0]}/cpu.cfs_period_us"
    echo $quota >"${own[0]}/cpu.cfs_quota_us"
    echo $memory >"${own[1]}/memory.limit_in_bytes"
  fi
}

# terms prints the sum of the broker groups' Raft terms. Every election raises it, also one that hands over leadership.
terms() {
  { "$raftmq" cluster status -c "$file" 2>/dev/null || true; } |
    awk '$5 ~ /^[0-9]+$/ && $5 > term[$1] { term[$1] = $5 } END { for (g in term) sum += term[g]; print sum + 0 }'
}

# balanced succeeds if the cluster is healthy and each broker group has its preferred leader, so that no hand-over is due.
balanced() {
  local status
  status=$("$raftmq" cluster status -c "$file" 2>/dev/null) &&
    [ "$(awk '$3 == "leader" { print $1, $2 }' <<<"$status" | sort | cut -d' ' -f2 | xargs)" = "${nodes[*]}" ]
}

[ -n "${RAFTMQ:-}" ] || CGO_ENABLED=0 go build -trimpath -o "$raftmq" ./cmd/raftmq
scripts/compat-java.sh "$client" build
"$raftmq" dev up --shared-nodes --dir "$work/dev" --port-base "$port" --timeout 2m >/dev/null
"$raftmq" topic create load -n "127.0.0.1:$port" >/dev/null
"$raftmq" dev down --dir "$work/dev" >/dev/null
sed -i 's/^\( *\)store {$/&\n\1  retention_size = "1536MiB"/' "$file" # a leader whose disk is full would hand over

"$raftmq" namesrv -c "$file" 2>"$work/namesrv.log" >&2 &
namesrv=$!
for node in "${nodes[@]}"; do
  limit "$node"
  (
    for cgroup in "${own[@]}"; do echo $BASHPID >"$cgroup/cgroup.procs"; done
    exec env -u GOMEMLIMIT -u GOGC "$raftmq" broker -c "$file" --node "$node" --data "$work/dev"
  ) 2>"$work/$node.log" >&2 &
  pids[$node]=$!
done
deadline=$((SECONDS + 240))
until balanced; do
  [ $SECONDS -lt $deadline ] || { "$raftmq" cluster status -c "$file"; echo "the leaders did not spread" >&2; exit 1; }
  sleep 1
done

before=$(terms) failed=0
# The client keeps what the nodes do not read in direct buffers, also after the sends have timed out.
JAVA_OPTS=-XX:MaxDirectMemorySize=3g timeout --foreground "$((minutes + 10))m" \
  scripts/compat-java.sh "$client" "127.0.0.1:$port" overload load "$minutes" "${SIZE:-32768}" "${CAPACITY:-0}" || failed=1
elections=$(($(terms) - before)) died=0
for node in "${nodes[@]}"; do
  if peak=$(awk '$1 == "VmHWM:" { print int($2 / 1024) }' "/proc/${pids[$node]}/status" 2>/dev/null) && [ -n "$peak" ]; then
    echo "$node: peak resident memory $peak MiB; CPU time $(ps -o times= -p "${pids[$node]}" | xargs) s in $(ps -o etimes= -p "${pids[$node]}" | xargs) s"
  else
    died=$((died + 1))
    echo "$node died:" && tail -n 5 "$work/$node.log"
  fi
done
for cgroup in "${cgroups[@]}"; do
  [ ! -f "$cgroup/cpu.stat" ] || awk -v node="${cgroup##*-}" '
    { n[$1] = $2 } END { print node ": throttled in " n["nr_throttled"] " of " n["nr_periods"] " periods" }' "$cgroup/cpu.stat"
done
[ $elections = 0 ] || grep -hE 'leader|elect|failed to contact|heartbeat timeout' "$work"/n?.log | sort | tail -n 60
echo "elections: $elections; nodes that died: $died; load average of the machine: $(cut -d' ' -f1-3 /proc/loadavg)"
[ $failed = 0 ] && [ $elections = 0 ] && [ $died = 0 ]
