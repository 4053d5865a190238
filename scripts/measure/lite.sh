#!/usr/bin/env bash
# Measures many lite topics on a three-node group of this machine: sends beside those to a plain topic, memory while subscribers read, and restarts.
#
#   scripts/measure/lite.sh [LITE_TOPICS [SUBSCRIBERS [ROUNDS]]]   default: 1000000, 10000 and 5
#
# OTHER=HOST:PORT sends and reads on a cluster that runs already instead, such as RocketMQ 5.5 with light queues enabled; measure its memory yourself.
# Let nothing else run meanwhile. TMPDIR is where the data lies, 6 GB at most. PORT (25600) to PORT+99 are used.
set -euo pipefail
cd "$(dirname "$0")/../.."

topics=${1:-1000000} subscribers=${2:-10000} rounds=${3:-5} port=${PORT:-25600}
# shellcheck source=scripts/measure/members.sh
. scripts/measure/members.sh

build "$raftmq"
go build -trimpath -o "$work/readers" ./test/litereaders
if [ -n "${OTHER:-}" ]; then
  NAMESRV_ADDR=$OTHER
else
  group "$raftmq"
  idle=$(memory VmRSS leader)
fi
"$work/readers" create sessions readers
say "creating $topics lite topics"
created=$(bench produce --topic sessions --lite-topics "$topics" --messages "$topics" --size 100 -w 1024 --timeout 30s | column messages_per_second)

say "$subscribers subscribers"
read=$("$work/readers" read sessions readers "$subscribers" 20 | {
  read -r _ # they have subscribed
  bench produce --topic sessions --lite-topics "$subscribers" --size 100 --rate 2000 --warmup 0s --duration 10s --timeout 30s >/dev/null
  cat
})

for round in $(seq "$rounds"); do
  say "round $round"
  rate plain produce --topic plain -w 1024 --warmup 1s --duration 5s
  rate "to $topics lite topics" produce --topic sessions --lite-topics "$topics" -w 1024 --warmup 1s --duration 5s
done

echo "${created%.*} lite topics were created per second. ${read#*	} of $subscribers subscribers got ${read%	*} messages."
echo
echo '| Sends | Relative to a plain topic | msg/s |'
echo '|---|---|---|'
ratios plain "to $topics lite topics"
[ -z "${OTHER:-}" ] || exit 0
echo
echo '| Leader, above idle | Follower, above idle | Start of all after a planned stop | After kill -9 of all | A member that was killed has caught up |'
echo '|---|---|---|---|---|'
echo "| $(costs "$idle" restarts) |"
