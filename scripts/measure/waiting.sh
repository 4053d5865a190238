#!/usr/bin/env bash
# Measures what waits, and what costs more than plain messages, on three-node groups of this machine. docs/performance.md quotes the memory.
#
#   scripts/measure/waiting.sh [ROUNDS [COUNT]]   default: 5 rounds, and 1000000 messages that wait
#
# First timed messages, then open transactions wait: memory of the members, restarts, and how late many come that are due at once. Then sends and reads run in
# turns, and each is compared with plain ones of its round. Let nothing else run meanwhile: it takes 5 to 10 minutes.
#
# TMPDIR is where the data lies, 10 GB at most. PORT (25300) to PORT+199 are used.
set -euo pipefail
cd "$(dirname "$0")/../.."

rounds=${1:-5} waiting=${2:-1000000} port=${PORT:-25300}
# shellcheck source=scripts/measure/members.sh
. scripts/measure/members.sh

# several BENCH-ARGUMENTS…: how many messages wait, and what they cost.
several() {
  local idle
  group "$raftmq"
  idle=$(memory VmRSS leader)
  bench produce --size 100 --concurrency 1024 --messages "$waiting" "$@" >/dev/null
  costs "$idle" "$waiting wait ($*)"
}

# drain KIND [BENCH-ARGUMENTS…]: the same for reading all of a topic, whatever passes the filter.
drain() {
  printf '%s\t%s\t%s\n' "$round" "$1" "$(bench consume --topic read --concurrency 8 "${@:2}" | column seconds | awk -v n="$read" '{ printf "%.0f", n / $1 }')" >>"$work/rows"
}

build "$raftmq"

transactions=$(several --transaction open)
timed=$(several --delay 24h)
for _ in 1 2 3; do
  bench e2e --size 100 --concurrency 1024 --batch 1024 --messages 50000 --delay 15s --together | column max_us delivered >>"$work/late"
  say "50000 were due at once"
done

group "$raftmq"
read=500000 sends="--concurrency 128 --warmup 1s --duration 3s"
bench produce --topic read --size 100 --tags 10 --concurrency 1024 --messages $read >/dev/null
for round in $(seq "$rounds"); do
  say "round $round"
  # shellcheck disable=SC2086 # words
  {
    rate 'plain sends' produce $sends
    rate 'transactions, committed' produce $sends --transaction commit
    rate 'timed messages' produce $sends --delay 24h
  }
  drain 'plain reads'
  drain 'by tag, a tenth passes' --filter-type tag --filter tag1
  drain 'by SQL92, a tenth passes' --filter "TAGS = 'tag1'"
  drain 'by SQL92, all pass' --filter "TAGS IS NOT NULL"
  drain 'in order, under locks' --ordered
done

cat <<END
| $waiting that wait | Leader, above idle | Follower, above idle | Start of all after a planned stop | After kill -9 of all | A member that was killed has caught up |
|---|---|---|---|---|---|
| timed messages | $timed |
| open transactions | $transactions |

Of 50,000 more that were due at once, the last was delivered after $(awk "$(<scripts/measure/median.awk)"'{ late[NR] = $1 / 1e6 } END { middle = median(late, NR); printf "%.2f s (%.2f–%.2f)", middle, late[1], late[NR] }' "$work/late").

| | Times plain messages (lowest–highest) | msg/s |
|---|---|---|
$(ratios 'plain sends' 'plain sends' 'transactions, committed' 'timed messages')
$(ratios 'plain reads' 'plain reads' 'by tag, a tenth passes' 'by SQL92, a tenth passes' 'by SQL92, all pass' 'in order, under locks')
END
