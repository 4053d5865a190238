#!/usr/bin/env bash
# Measures what a long log of small messages with one key costs a member, and extrapolates that to 1 TB.
#
#   scripts/measure/size.sh [MEGABYTES…]   default: 3000 and 30000
#
# The log is stored once, so that a long one fits: the leader is the only voter, and its follower runs only to fetch a tenth of it. TMPDIR needs 1.35 times
# the last size, and 5 GB. PORT (25600) to PORT+99 are used. RAFTMQ names a program to measure. Wall times need an idle machine.
set -euo pipefail
cd "$(dirname "$0")/../.."

[ $# -gt 0 ] || set -- 3000 30000
port=${PORT:-25600} topic=size lookups=500
# shellcheck source=scripts/measure/members.sh
. scripts/measure/members.sh

note() { printf '%s\t%s\t%s\n' "$1" "$size" "$2" | tee -a "$work/rows" >&2; }
send() { "$work/lookups" "$(field CLIENT leader)" $topic fill "$1"; }

# fill MEGABYTES: sends until the log has that size, and waits until the key index is complete and idle memory has been returned.
fill() {
  local missing
  while missing=$(($1 - $(log_megabytes leader))) && [ "$missing" -gt 0 ]; do
    send $((missing < 300 ? missing * 3000 : 900000)) || sleep 1 # a busy member refuses sends
  done
  sleep 40
  while [ "$(metric raftmq_key_index_lag_entries leader)" != 0 ] || [ -e "$data/keyindex/merged.new" ]; do sleep 40; done
}

# cpu_ms REQUEST: the leader's CPU time for one.
cpu_ms() {
  local before
  before=$(ticks leader)
  "$work/lookups" "$(field CLIENT leader)" $topic "$1" $lookups
  awk -v ticks=$(($(ticks leader) - before)) -v count=$lookups 'BEGIN { printf "%.2f\n", 10 * ticks / count }'
}

# timed NAME ROLE COMMAND…: notes how long a command takes, and the CPU time of the member with that role, which the command has started.
timed() {
  note "$1, s" "$(seconds "${@:3}")"
  note "$1, s of CPU" "$(ticks "$2" | awk '{ printf "%.1f\n", $1 / 100 }')"
}

# start_leader returns when the leader stores a message again.
start_leader() {
  dev start "$leader" --timeout 10m
  until bench produce --topic $topic --warmup 0s --messages 1 2>/dev/null; do sleep 0.1; done
}

# follow MEGABYTES: starts the follower, and returns when its log has grown by so much.
follow() {
  dev start "$follower" --timeout 1s >/dev/null 2>&1 || true # it is not ready before it has caught up
  until [ "$(log_megabytes "$follower" 2>/dev/null)" -ge $((fetched + $1)) ] 2>/dev/null; do sleep 0.5; done
}

build "$raftmq"
go build -o "$work/lookups" ./test/lookups
group "$raftmq" --no-supervise
"$raftmq" topic create $topic --queues 8 >/dev/null
leader=$(field NODE leader) data=$(field DIR leader) fetched=0
for follower in $(dev status | awk '$3 == "follower" { print $1 }'); do
  "$raftmq" raft demote "$follower" --dir "$dir" >/dev/null
  dev kill "$follower" >/dev/null
done
for size; do
  say "filling the log to $size MB"
  fill "$size"
  say "measuring"
  note "Memory, MiB" "$(memory RssAnon leader)"
  note "Indexes and snapshots, MB" "$(find "$data" -type f \( ! -path '*/commitlog/*' -o -name '*.index' \) -printf '%b\n' | awk '{ n += $1 } END { print int(n * 512 / 1e6) }')"
  note "Key index, MB" $(($(du -s --block-size=1 "$data/keyindex" | cut -f 1) / 1000000))
  note "Key index, files" "$(find "$data/keyindex" -type f | wc -l)"
  note "Query by key, ms of CPU" "$(cpu_ms query)"
  note "Scheduling and recalling a message, ms of CPU" "$(cpu_ms recall)"
  send 100000 # which the restart finds behind its checkpoint
  dev kill "$leader" >/dev/null
  timed "Restart after a kill" leader start_leader
  timed "A follower fetches a tenth of the log" follower follow $((size / 10))
  fetched=$(log_megabytes "$follower")
  dev kill "$follower" >/dev/null
done

# The last column extends the line through the first and the last size; a cost that has not grown between them is taken as it is. A query by key searches
# every file of the key index instead. Merged files have up to 335 MB, and about 100 are shorter.
awk -F '\t' '
  !($1 in cells) { order[++rows] = $1; first[$1] = $3; from = $2 }
  !($2 in seen) { seen[$2]; head = head " " $2 " MB |"; rule = rule "--:|" }
  { cells[$1] = cells[$1] " " $3 " |"; last[$1] = $3; to = $2 }
  END {
    for (name in last) far[name] = last[name] + (to > from && last[name] > first[name] ? (last[name] - first[name]) / (to - from) * (1e6 - to) : 0)
    files = "Key index, files"; query = "Query by key, ms of CPU"
    far[files] = far["Key index, MB"] / 335 + 100
    far[query] = last[query] * far[files] / last[files]
    print "| |" head " 1 TB, extrapolated |"
    print "|---|" rule "--:|"
    for (i = 1; i <= rows; i++) printf "| %s |%s %." (far[order[i]] < 100 ? 1 : 0) "f |\n", order[i], cells[order[i]], far[order[i]]
  }' "$work/rows"
