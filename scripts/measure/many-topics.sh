#!/usr/bin/env bash
# Measures what idle topics and consumer groups cost each node of three broker groups on three nodes. Every consumer group has read all
# messages in the 24 queues of its topic. The nodes are measured for two minutes, which include a periodic garbage collection, and scraped afterwards.
#
#   scripts/measure/many-topics.sh [TOPICS]   default: 5000
#
# It takes about eight minutes; let nothing else run meanwhile. PORT (25600) to PORT+99 are used. RAFTMQ names a program to measure.
set -euo pipefail
cd "$(dirname "$0")/../.."

topics=${1:-5000} port=${PORT:-25600}
# shellcheck source=scripts/measure/members.sh
. scripts/measure/members.sh

# mixed FLAG…: runs the mixed workload. On a busy machine its set-up can time out at the catalog, so it gets a second attempt.
mixed() {
  local run=(bench mixed --topic many --consumer-group many --topics "$topics" --consumers 1 --warmup 0s "$@")
  "${run[@]}" >/dev/null || "${run[@]}" >/dev/null
}

build "$raftmq"
group "$raftmq" --shared-nodes
say "creating $topics topics and consumer groups"
mixed --rate 1000 --duration 10s
mixed --rate 1 --duration 1s # its set-up moves the consumer groups to the ends of their queues
say "waiting for the nodes to become idle"
sleep 240 # until the deferred checkpoints are written

# cpu PID: its CPU time so far, in hundredths of a second.
cpu() { awk '{ print $14 + $15 }' "/proc/$1/stat"; }

declare -A before
"$raftmq" dev status --dir "$dir" | awk '$1 == "RaftNode00" { print $2, $3, $9 }' >"$work/nodes"
while read -r node pid _; do before[$node]=$(cpu "$pid"); done <"$work/nodes"
sleep 120

# Before any scrape, because one node's would count as idle time of the others.
declare -A idle
while read -r node pid _; do
  idle[$node]=$(awk -v used=$(($(cpu "$pid") - before[$node])) '
    BEGIN { printf "%.1f", used / 120 }
    $1 == "VmRSS:" || $1 == "RssAnon:" { printf " | %d", $2 / 1024 }' "/proc/$pid/status")
done <"$work/nodes"

echo '| Node | CPU, % of a core | Resident, MiB | Without mapped files, MiB | A scrape, s of CPU |'
echo '|---|---|---|---|---|'
while read -r node pid admin; do
  from=$(cpu "$pid")
  for _ in 1 2 3 4; do curl -fsS --noproxy '*' --compressed -o /dev/null "http://$admin/metrics"; done
  awk -v node="$node" -v idle="${idle[$node]}" -v used=$(($(cpu "$pid") - from)) 'BEGIN { printf "| %s | %s | %.2f |\n", node, idle, used / 400 }'
done <"$work/nodes"
