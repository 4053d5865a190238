#!/usr/bin/env bash
# Measures how fast a node that has lost its disk is rebuilt from a log with about one message of 1 KiB in each entry, beside copying the files with fsync.
# Sends go on at 1,000 a second; their p99 during the rebuild is compared with that of the ten seconds before it.
#
#   scripts/measure/rebuild.sh [MESSAGES [ROUNDS]]   default: 1700000, which is about 2 GB of log, and 3
#
# Let nothing else run meanwhile. TMPDIR is where the data lies, 15 GB at most. PORT (25600) to PORT+99 are used. RAFTMQ names a program to measure.
set -euo pipefail
cd "$(dirname "$0")/../.."

messages=${1:-1700000} rounds=${2:-3} port=${PORT:-25600}
# shellcheck source=scripts/measure/members.sh
. scripts/measure/members.sh

of_leader() { dev status | awk -v column="$1" '$3 == "leader" { print $column }'; }
copy() { cp -r --sparse=always "$1" "$work/copy" && sync -f "$work/copy"; } # without the space that the log has only reserved

# rebuild NODE INDEX: starts a member, and returns when it has applied that entry.
rebuild() {
  dev start "$1" --timeout 1h
  until dev status | awk -v node="$1" -v index_="$2" '$1 == node && $11 + 0 >= index_ { done = 1 } END { exit !done }'; do sleep 0.5; done
}

# under_sends COMMAND…: prints the seconds that it takes, and the p99 of the sends meanwhile in ms.
under_sends() {
  local bench
  "$raftmq" bench produce --rate 1000 --warmup 0s --duration 1h --no-progress -o csv >"$work/live" &
  bench=$!
  seconds "$@" | tr '\n' ' '
  kill -TERM $bench
  wait $bench || true
  column p99_us <"$work/live" | awk '{ printf "%.1f\n", $1 / 1000 }'
}

build "$raftmq"
group "$raftmq"
say "filling the log" # without fsyncs, and with enough entries in flight that sends are not batched
cp "$dir/cluster.hcl" "$work/defaults.hcl"
dev down >/dev/null
sed -i -e '/ store {/a flush = "async"' -e '/ raft {/a entries_in_flight = 16' "$dir/cluster.hcl"
dev up >/dev/null
dev kill n2 >/dev/null
bench produce --messages "$messages" -w 4 --warmup 0s >/dev/null
echo "The log has $(of_leader 10) entries for $messages messages."
dev down >/dev/null
cp "$work/defaults.hcl" "$dir/cluster.hcl"
dev up >/dev/null

echo
echo '| Files, MB | Copy, s | Rebuild, s | p99 before, ms | p99 during, ms |'
echo '|---|---|---|---|---|'
for round in $(seq "$rounds"); do
  say "round $round"
  lost=$(dev status | awk '$3 == "follower" { node = $1 } END { print node }')
  dev kill "$lost" >/dev/null
  rm -rf "${dir:?}/$lost"
  source=$(of_leader 12)
  sync
  copied=$(seconds copy "$source")
  megabytes=$(du -s --block-size=MB "$work/copy" | cut -d M -f 1)
  sleep 30 # a disk can be slow for a while after the copy
  read -r _ before < <(under_sends sleep 10)
  read -r rebuilt during < <(under_sends rebuild "$lost" "$(of_leader 10)")
  echo "| $megabytes | $copied | $rebuilt | $before | $during |"
  rm -r "$work/copy" # only now, because a disk can be slow for a while after a large deletion
done
