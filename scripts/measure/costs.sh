#!/usr/bin/env bash
# Measures what each node of three broker groups on three nodes uses under the typical loads of deploy/README.md. One consumer group reads every message.
# Disk writes and network traffic are a third of those of the whole disk and the loopback interface.
#
#   scripts/measure/costs.sh [ROUNDS [SECONDS]]   default: 3 rounds of 5 s for each load
#
# Let nothing else run meanwhile. TMPDIR is where the data lies, on a disk. PORT (25600) to PORT+99 are used. RAFTMQ names a program to measure.
set -euo pipefail
cd "$(dirname "$0")/../.."

rounds=${1:-3} lasts=${2:-5} port=${PORT:-25600} loads=("1000 1KiB" "10000 1KiB" "500 64KiB")
# shellcheck source=scripts/measure/members.sh
. scripts/measure/members.sh

# counters: the time, the nodes' CPU seconds, the disk's writes and written bytes, and the bytes of the network.
counters() {
  echo "$EPOCHREALTIME" "$(awk '{ used += $14 + $15 } END { print used / 100 }' "${stats[@]}")" \
    "$(awk '{ printf "%.0f %.0f", $5, $7 * 512 }' "/sys/dev/block/$(stat -c %Hd:%Ld "$dir")/stat")" "$(awk '$1 == "lo:" { print $2 }' /proc/net/dev)"
}

# measure RATE SIZE: adds a row with the growth of the counters for each node and second.
measure() {
  local before after
  bench e2e --topic costs --consumer-group costs --rate "$1" --size "$2" --warmup 0s --duration $((lasts + 2))s >"$work/report" &
  sleep 1.5
  before=$(counters)
  sleep "$lasts"
  after=$(counters)
  wait $!
  echo "$before $after" | awk -v name="$1 $2 $(column messages_per_second delivered <"$work/report")" '
    { share = 3 * ($6 - $1); print name, ($7 - $2) / share, ($8 - $3) / share, ($9 - $4) / share / 1e6, ($10 - $5) * 8 / share / 1e6 }' >>"$work/rows"
}

build "$raftmq"
group "$raftmq" --shared-nodes
mapfile -t stats < <("$raftmq" dev status --dir "$dir" | awk '$1 == "RaftNode00" { print "/proc/" $3 "/stat" }')
bench e2e --topic costs --consumer-group costs --rate 1000 --duration 3s >/dev/null
for round in $(seq "$rounds"); do
  say "round $round"
  for load in "${loads[@]}"; do measure "${load% *}" "${load#* }"; done
done

echo '| Load | Delivered a second | Cores | CPU for a message, µs | Disk writes a second | Written, MB/s | Network, Mbit/s |'
echo '|---|---|---|---|---|---|---|'
for load in "${loads[@]}"; do
  grep "^$load " "$work/rows" | awk -v name="$load" "$(<scripts/measure/median.awk)"'
    { rate[NR] = $3; cores[NR] = $4; cpu[NR] = 1e6 * $4 / $3; writes[NR] = $5; written[NR] = $6; network[NR] = $7 }
    END {
      printf "| %s | %.0f | %.2f | %.0f | %.0f | %.0f | %.0f |\n", name, median(rate, NR), median(cores, NR), median(cpu, NR), median(writes, NR),
        median(written, NR), median(network, NR)
    }'
done
