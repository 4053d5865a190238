#!/usr/bin/env bash
# Measures the bytes read and the time of a repair, for logs of several sizes.
#
#   scripts/measure/repair.sh [MEGABYTES…]   default: 1000 and 10000
#
# Two members store the log, so TMPDIR needs twice the last size, and 5 GB. PORT (25600) to PORT+99 are used. RAFTMQ names a program to measure. Times need
# an idle machine.
set -euo pipefail
cd "$(dirname "$0")/../.."

[ $# -gt 0 ] || set -- 1000 10000
port=${PORT:-25600} topic=repair block=0
# shellcheck source=scripts/measure/members.sh
. scripts/measure/members.sh

bytes_read() { for pid in $pids; do cat "/proc/$pid/io"; done | awk '$1 == "rchar:" { n += $2 } END { printf "%.0f\n", n }'; }

# flip FILE OFFSET inverts a byte.
flip() { printf '%b' "\\$(printf %o $((255 - $(od -An -tu1 -j "$2" -N 1 "$1"))))" | dd of="$1" bs=1 seek="$2" conv=notrunc status=none; }

# These get the number of a block of queue 0, and damage its first message, or the block itself.
nothing() { :; }
record() {
  local at segment
  at=$(($(od -An -tu8 --endian=big -j $(($1 * 1020)) -N 8 "$queue") + 100))
  segment=$(find "$data/commitlog" -name '0*[0-9]' -printf '%f\n' | sort | awk -v at=$at '$1 + 0 <= at { last = $1 } END { print last }')
  flip "$data/commitlog/$segment" $((64 + at - 10#$segment))
}
queue_block() { flip "$queue" $(($1 * 1020 + 7)); }

# measure NAME DAMAGE prints a row with the medians of five pulls, each of which meets new damage.
measure() {
  local before from
  for _ in 1 2 3 4 5; do
    block=$((block + 10))
    "$2" $block
    before=$(bytes_read) from=$EPOCHREALTIME
    "$work/lookups" "$client" $topic read $((block * 50))
    echo "$from $EPOCHREALTIME $(($(bytes_read) - before))"
    sleep 1 # the check of the other blocks ends
  done >"$work/pulls"
  awk -v name="$1" -v size="$(log_megabytes leader)" "$(<scripts/measure/median.awk)"'
    { ms[NR] = 1000 * ($2 - $1); kB[NR] = $3 / 1000 }
    END { printf "| %s | %s | %.0f | %.0f |\n", name, size, median(kB, NR), median(ms, NR) }' "$work/pulls"
}

build "$raftmq"
go build -o "$work/lookups" ./test/lookups
group "$raftmq" --no-supervise
dev down >/dev/null
sed -i 's/store {/&\n    scrub_rate = "0B"/' "$dir/cluster.hcl" # its reads would be counted
dev up --no-supervise >/dev/null
"$raftmq" topic create $topic --queues 8 >/dev/null
dev kill "$(field NODE follower)" >/dev/null
client=$(field CLIENT leader) data=$(field DIR leader) pids=$(nodes)
"$work/lookups" "$client" $topic fill 400000

echo "| Damage | Log, MB | Read by both members, kB | Pull, ms |"
echo "|---|--:|--:|--:|"
for size; do
  say "filling the log to $size MB"
  bench produce --warmup 0s --size 1MB -w 4 --messages $((size - $(log_megabytes leader))) >/dev/null
  queue=$(find "$data" -path '*/consumequeue/*/0/*' -type f -size +300k | sort | sed -n 1p)
  sleep 5
  say "measuring"
  measure None nothing
  measure "A record" record
  measure "A block of a consume queue" queue_block
done
[ "$(metric raftmq_damage_repairs_total leader)" = $((10 * $#)) ] || { echo "not all damage was repaired" >&2 && exit 1; }
