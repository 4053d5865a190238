#!/usr/bin/env bash
# Measures what everyday events cost live traffic. Three broker groups on three nodes carry the mixed workload at 100 messages a second.
# A further topic gets 200 a second while an event lasts, and for at least 5 s. Its end-to-end p99 is compared with that of the same round without an event.
#
#   scripts/measure/events.sh [ROUNDS [EVENT…]]   default: 3 rounds of scrape, console, search, drain, backup, rebuild and retention
#
# Let nothing else run meanwhile. TMPDIR is where the data lies, 10 GB at most. PORT (25600) to PORT+99 are used. RAFTMQ names a program to measure.
# BACKLOG (200000) is how many messages of 1 KiB each round stores, for the last five events.
set -euo pipefail
cd "$(dirname "$0")/../.."

rounds=${1:-3} events=("${@:2}") port=${PORT:-25600} backlog=${BACKLOG:-200000}
[ ${#events[@]} -gt 0 ] || events=(scrape console search drain backup rebuild retention)
# shellcheck source=scripts/measure/members.sh
. scripts/measure/members.sh
trap 'kill $(jobs -p) 2>/dev/null || true; finish' EXIT

pids() { dev status | awk '$1 == "RaftNode00" { print $3 }'; }
admins() { dev status | awk '$1 == "RaftNode00" { print $9 }'; }
megabytes() { du -cm "$dir"/n?/*/commitlog 2>/dev/null | tail -1 | cut -f 1 || true; } # a file can vanish meanwhile
uncache() { sync && find "$dir" -type f -size +1M -exec dd if={} iflag=nocache count=0 status=none \;; }

# retain SIZE: sets retention_size on all nodes.
retain() {
  sed -i "s/retention_size = .*/retention_size = \"$1\"/" "$dir/cluster.hcl"
  pids | xargs kill -HUP
}

# Each event is a function. One named before_EVENT or after_EVENT runs outside the measurement.
none() { sleep 10; }
scrape() { for admin in "${admin_ports[@]}"; do curl -fsS --noproxy '*' --compressed -o /dev/null "http://$admin/metrics"; done; }
console() { "$work/pages" open "${admin_ports[0]}" 3 10; }

before_search() { uncache; }
search() { "$raftmq" message search raftmq-bench --text "order 1017" 2>"$work/search.log"; }

before_drain() { uncache; }
drain() { bench consume --messages "$backlog" | column messages_per_second >>"$work/drain-rates"; }

before_backup() { mkdir "$work/backups" && uncache; }
backup() { "$raftmq" backup create "$work/backups/" --dir "$dir" 2>"$work/backup.log"; }
after_backup() { rm -r "$work/backups" && sync; }

before_rebuild() {
  dev kill n2 >/dev/null
  rm -rf "${dir:?}/n2"
  uncache
  sleep 5 # the consumers find the new leader
  dev status >"$work/status" || true
}
rebuild() {
  dev start n2 --timeout 1h
  until dev status | awk 'NR == FNR { if ($4 == "leader") committed[$1] = $11; next }
    $2 == "n2" && $12 + 0 >= committed[$1] { done++ } END { exit done < 3 }' "$work/status" -; do sleep 1; done
}
after_rebuild() { sync && sleep 20; } # the node gets its leadership and its consumers back

before_retention() { stored=$(megabytes); }
retention() {
  retain 32MiB
  until [ $((stored - $(megabytes))) -gt $((backlog / 1000)) ]; do sleep 1; done
}
after_retention() { retain 0B; }

# measure EVENT: adds the round, the event, its seconds, the p99 in ms and the failed sends to the rows.
measure() {
  local live shortest took
  if declare -F "before_$1" >/dev/null; then "before_$1"; fi
  "$raftmq" bench e2e --topic live --consumer-group live --rate 200 --warmup 1s --duration 1h --no-progress -o csv >"$work/live" 2>"$work/live.log" &
  live=$!
  sleep 1.3
  sleep 5 &
  shortest=$!
  took=$(seconds "$1")
  wait $shortest
  kill -TERM $live
  wait $live || true
  echo "$round $1 $took $(column p99_us delivered <"$work/live" | awk '{ print $1 / 1000 }') $(column errors <"$work/live")" | tee -a "$work/rows" >&2
  if declare -F "after_$1" >/dev/null; then "after_$1"; fi
}

build "$raftmq"
go build -trimpath -o "$work/pages" ./test/pages
group "$raftmq" --shared-nodes
dev down >/dev/null # small steps, so that retention has something to delete
sed -i -e '/boundary_size\|retention_size/d' -e '/ store {/a boundary_size = "32MiB"\ncommitlog_file_size = "64MiB"\nretention_size = "0B"\nretention_undo = "0s"' "$dir/cluster.hcl"
dev up >/dev/null
mapfile -t admin_ports < <(admins)
say "starting the mixed workload"
"$raftmq" bench mixed --topic mixed --consumer-group mixed --rate 100 --warmup 0s --duration 10h >"$work/mixed" 2>&1 &
until grep -q msg/s "$work/mixed"; do kill -0 $! && sleep 1 || { cat "$work/mixed" >&2; exit 1; }; done

for round in $(seq "$rounds"); do
  say "round $round"
  bench produce --messages "$backlog" --concurrency 512 --warmup 0s >/dev/null
  sync
  sleep 25 # until indexes and checkpoints have caught up
  for event in none "${events[@]}"; do measure "$event"; done
done

echo '| Event | Seconds | p99, ms | Times the p99 without an event | Failed sends |'
echo '|---|---|---|---|---|'
for event in none "${events[@]}"; do
  awk -v event="$event" "$(<scripts/measure/median.awk)"'
    $2 == "none" { quiet = $4 }
    $2 == event { took[++n] = $3 + 0; p99[n] = $4 + 0; ratio[n] = $4 / quiet; failed += $5 }
    END {
      middle = median(p99, n)
      printf "| %s | %.1f | %.1f (%.1f–%.1f) | %.1f | %d |\n", event, median(took, n), middle, p99[1], p99[n], median(ratio, n), failed
    }' "$work/rows"
done
[ ! -f "$work/drain-rates" ] || echo "Drained messages a second: $(sort -n "$work/drain-rates" | paste -s -d ' ')"
