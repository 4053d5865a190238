#!/usr/bin/env bash
# Measures messages that are taken one by one, on a three-node group of this machine.
#
#   scripts/measure/leases.sh [COUNT [SECONDS]]   default: 1000000 messages that are taken at once, and 5 s for each rate
#
# First COUNT messages are taken for an hour: memory of the members, restarts, and the time of an acknowledgement then. Then consumers take and acknowledge
# messages, beside others that pull. Let nothing else run meanwhile. scripts/measure/performance.sh measures what clients of RocketMQ 5 do.
#
# TMPDIR is where the data lies, 4 GB at most. PORT (25500) to PORT+99 are used.
set -euo pipefail
cd "$(dirname "$0")/../.."

taken=${1:-1000000} lasts=${2:-5} port=${PORT:-25500}
# shellcheck source=scripts/measure/members.sh
. scripts/measure/members.sh

# fill TOPIC COUNT
fill() { bench produce --topic "$1" --size 100 --concurrency 1024 --messages "$2" >/dev/null; }

# work KIND IN-FLIGHT: a table row.
work() {
  "$work/leases" "$1" "$1-$2" rates "$2" "$lasts" |
    awk -F '\t' -v kind="$1" -v n="$2" '{ printf "| %s | %s | %s | %s | %s | %s | %s |\n", kind, n, $1, $2, $3, $4, $5 }'
}

build "$raftmq"
go build -trimpath -o "$work/leases" ./test/leases
group "$raftmq"
fill held "$taken"
"$raftmq" dev down --dir "$dir" >/dev/null
"$raftmq" dev up --dir "$dir" >/dev/null
idle=$(memory VmRSS leader)
"$work/leases" hold holders held "$taken"
row=$(costs "$idle" "$taken are taken")
fill rates 300000
rates=$(
  work pop 16 # while all the others are taken
  group "$raftmq"
  fill rates 500000
  for n in 16 128 1024; do
    for kind in pull pop; do
      say "$kind, $n in flight"
      work "$kind" "$n"
    done
  done
)

cat <<END
| Taken at once | Leader, above idle | Follower, above idle | Start of all after a planned stop | After kill -9 of all | A member that was killed has caught up |
|---|---|---|---|---|---|
| $taken | $row |

The first row is measured while $taken others are taken.

| | In flight | msg/s | Receive, p50 in ms | p99 | Acknowledgement, p50 | p99 |
|---|---|---|---|---|---|---|
$rates
END
