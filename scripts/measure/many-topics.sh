#!/usr/bin/env bash
# Measures what idle topics and consumer groups cost each node of three broker groups on three nodes. Every consumer group has offsets in the 24 queues of
# its topic, and the nodes are measured for a minute after their garbage collectors have had time to return memory.
#
#   scripts/measure/many-topics.sh [TOPICS]   default: 5000
#
# Let nothing else run meanwhile. PORT (25600) to PORT+99 are used. RAFTMQ names a program to measure.
set -euo pipefail
cd "$(dirname "$0")/../.."

topics=${1:-5000} port=${PORT:-25600}
# shellcheck source=scripts/measure/members.sh
. scripts/measure/members.sh

build "$raftmq"
group "$raftmq" --shared-nodes
say "creating $topics topics and consumer groups"
bench mixed --topics "$topics" --consumers 1 --rate 1000 --warmup 0s --duration 10s >/dev/null
sleep 150

# cpu PID: its CPU time so far, in hundredths of a second.
cpu() { awk '{ print $14 + $15 }' "/proc/$1/stat"; }

declare -A before
"$raftmq" dev status --dir "$dir" | awk '$1 == "RaftNode00" { print $2, $3, $9 }' >"$work/nodes"
while read -r node pid _; do before[$node]=$(cpu "$pid"); done <"$work/nodes"
sleep 60

echo '| Node | CPU, % of a core | Resident, MiB | Without mapped files, MiB | A scrape, s of CPU |'
echo '|---|---|---|---|---|'
while read -r node pid admin; do
  used=$(($(cpu "$pid") - before[$node]))
  memory=$(awk '$1 == "VmRSS:" || $1 == "RssAnon:" { printf "%d | ", $2 / 1024 }' "/proc/$pid/status")
  from=$(cpu "$pid")
  for _ in 1 2 3 4; do curl -fsS --noproxy '*' --compressed -o /dev/null "http://$admin/metrics"; done
  awk -v node="$node" -v used="$used" -v memory="$memory" -v scrapes=$(($(cpu "$pid") - from)) \
    'BEGIN { printf "| %s | %.1f | %s%.2f |\n", node, used / 60, memory, scrapes / 400 }'
done <"$work/nodes"
