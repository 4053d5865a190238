#!/usr/bin/env bash
# Measures this program beside that of an earlier commit, on three-node groups of this machine, in turns. Prints a table.
#
#   scripts/earlier.sh [COMMIT [ROUNDS]]   default: dbf6e5a, and 5 rounds
#
# Let nothing else run meanwhile: a round takes about 80 s. TMPDIR is where the data lies, 5 GB at most. PORT (25700) to PORT+99 are used.
set -euo pipefail
cd "$(dirname "$0")/.."

commit=${1:-dbf6e5a} rounds=${2:-5} port=${PORT:-25700}
if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
  echo "This clone does not have commit $commit. git fetch --unshallow brings older ones." >&2
  exit 2
fi
# shellcheck source=scripts/members.sh
. scripts/members.sh

# measure PROGRAM: adds a round of it to the rows.
measure() {
  local before
  group "$work/$1"
  sleep 2 # what a start leaves to be done
  before=$(ticks leader)
  sleep 5
  printf '%s\t%s\t%s\n' "$round" "idle leader, % of a core@$1" "$(awk -v t="$(($(ticks leader) - before))" 'BEGIN { print (t + 0.5) / 5 }')" >>"$work/rows"
  before=$(ticks)
  bench e2e --rate 1000 --duration 5s --warmup 0s >/dev/null
  printf '%s\t%s\t%s\n' "$round" "1,000 sends a second, consumed at once, % of a core@$1" "$((($(ticks) - before) / 5))" >>"$work/rows"
  rate "one send at a time@$1" produce --concurrency 1 --warmup 1s --duration 3s
  rate "1,024 in flight@$1" produce --concurrency 1024 --warmup 1s --duration 3s
  rate "1,000 connections, one message each@$1" produce --concurrency 1000 --connections 1000 --warmup 1s --duration 3s
  rate "16 KiB, 64 in flight@$1" produce --topic large --size 16KiB --concurrency 64 --warmup 1s --duration 3s
  rate "256 KiB, 16 in flight@$1" produce --topic larger --size 256KiB --concurrency 16 --warmup 1s --duration 3s
  bench produce --topic read --concurrency 1024 --messages 200000 >/dev/null
  rate "reading, 32 messages a pull@$1" consume --topic read --concurrency 8
  rate "reading, 256 messages a pull@$1" consume --topic read --concurrency 8 --batch 256
}

build "$raftmq"
mkdir "$work/source"
git archive "$commit" | tar -x -C "$work/source"
(cd "$work/source" && build "$work/earlier")
programs=(earlier raftmq)
for round in $(seq "$rounds"); do
  programs=("${programs[1]}" "${programs[0]}") # neither is always the first
  for program in "${programs[@]}"; do
    say "round $round, $program"
    measure "$program"
  done
done

echo "| Beside $commit | Times as much (lowest–highest) | Messages a second |"
echo '|---|---|---|'
cut -f 2 "$work/rows" | sed -n 's/@raftmq$//p' | awk '!seen[$0]++' | while read -r kind; do
  ratios "$kind@earlier" "$kind@raftmq" | sed 's/@raftmq//'
done
