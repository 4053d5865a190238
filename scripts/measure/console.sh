#!/usr/bin/env bash
# Measures the console on a three-node group of this machine that has many topics, consumer groups and clients.
#
#   scripts/measure/console.sh [ROUNDS [SECONDS]]   default: 5 rounds, with sends of 5 s each
#
# The first table has the time until the data of a page's content is there, and until that of its charts and health is too, which the content does not wait for.
# It leaves out the browser's own time. The second has sends at full speed while pages are open, and between them without one: medians of all rounds. Let nothing else run meanwhile.
#
# With SECONDS 0 there are no sends. PROGRAM names a binary to measure instead of this tree's: this release, or one from before the charts. ONLY limits the first
# table to some pages, such as "/ /groups/NAME".
#
# TMPDIR is where the data lies, 4 GB at most. PORT (25500) to PORT+99 are used; TOPICS (1000), CONSUMER_GROUPS (2000), CLIENTS (200) and PAGES (20) are counts.
set -euo pipefail
cd "$(dirname "$0")/../.."

rounds=${1:-5} lasts=${2:-5} port=${PORT:-25500}
topics=${TOPICS:-1000} groups=${CONSUMER_GROUPS:-2000} clients=${CLIENTS:-200} pages=${PAGES:-20}
# shellcheck source=scripts/measure/members.sh
. scripts/measure/members.sh

# admin: the admin port of the leader.
admin() { "$raftmq" dev status --dir "$dir" | awk '$3 == "leader" { print $8 }'; }

# send COLUMN-FILE: appends messages a second, the median in µs, and µs of the leader's CPU for each message.
send() {
  local from report count
  from=$(ticks leader)
  report=$(bench produce --topic sends --size 1KiB --concurrency 128 --duration "${lasts}s")
  count=$(column messages <<<"$report")
  echo "$(column messages_per_second <<<"$report") $(column p50_us <<<"$report") $((($(ticks leader) - from) * 10000 / count))" >>"$1"
}

# medians FILE: of its columns, as a part of a table row.
medians() {
  local i
  for i in 1 2 3; do
    printf ' %s |' "$(cut -d' ' -f"$i" "$1" | awk "$(<scripts/measure/median.awk)"'{ all[NR] = $1 + 0 } END { print median(all, NR) }')"
  done
}

if [[ -n ${PROGRAM:-} ]]; then cp "$PROGRAM" "$raftmq"; else build "$raftmq"; fi
go build -trimpath -o "$work/pages" ./test/pages
group "$raftmq"
say "$topics topics, $groups consumer groups"
"$work/pages" fill "$topics" "$groups"
"$work/pages" clients "$clients" >"$work/connected" &
connected=$!
until grep -q connected "$work/connected"; do sleep 0.1; done
say "pages"
loaded=$("$work/pages" time "$(admin)" "$rounds")
for ((i = 0; i < rounds && lasts > 0; i++)); do
  say "sends, round $((i + 1))"
  send "$work/closed"
  "$work/pages" open "$(admin)" "$pages" $((lasts + 30)) &
  open=$!
  send "$work/open"
  kill "$open"
  wait "$open" || true
done
kill -INT "$connected"
wait "$connected" || true

cat <<END
$topics topics, $groups consumer groups, $clients clients:

| Page | Content, p50 in ms | With charts and health, p50 | Longest | KiB |
|---|---|---|---|---|
$loaded
END
((lasts > 0)) || exit 0
cat <<END

| Open pages | msg/s | p50 in µs | CPU of the leader, µs a message |
|---|---|---|---|
| none |$(medians "$work/closed")
| $pages |$(medians "$work/open")
END
