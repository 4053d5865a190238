# What the scripts share that measure a three-node group of this machine. They set $port, its first port, and get $work, a directory of their own; $raftmq, the
# program that they build; and $dir, where the group lies. All of it is gone when the script ends. A busy machine is refused.
# shellcheck shell=bash disable=SC2154

scripts/measure/require-idle.sh

work=$(mktemp -d)
raftmq=$work/raftmq dir=$work/dev
export NAMESRV_ADDR=127.0.0.1:$port

finish() {
  "$raftmq" dev down --wipe --dir "$dir" >/dev/null 2>&1 || true
  rm -rf "$work"
}
trap finish EXIT

# build FILE: the program of this source, or the one that RAFTMQ names.
build() { if [ -n "${RAFTMQ:-}" ]; then cp "$RAFTMQ" "$1"; else CGO_ENABLED=0 go build -trimpath -o "$1" ./cmd/raftmq; fi; }

say() { echo "$(date +%T) $*, load average $(cut -d' ' -f1 /proc/loadavg)" >&2; }

# group PROGRAM [FLAG…]: a fresh cluster, with those flags of dev up and segments of the default size; dev up makes smaller ones.
group() {
  "$raftmq" dev down --wipe --dir "$dir" >/dev/null 2>&1 || true
  "$1" dev up --dir "$dir" --port-base "$port" "${@:2}" >/dev/null
  "$1" dev down --dir "$dir" >/dev/null
  sed -i '/commitlog_file_size/d' "$dir/cluster.hcl"
  "$1" dev up --dir "$dir" >/dev/null
}

dev() { "$raftmq" dev "$@" --dir "$dir"; }
# field COLUMN WHO: of the first member with that name or role.
field() {
  dev status -o wide | awk -v name="$1" -v who="$2" '
    NR == 1 { at = index($0, name) }
    !found && ($1 == who || $3 == who) { split(substr($0, at), words, " "); print words[1]; found = 1 }'
}
# metric NAME WHO
metric() { curl -sf "http://$(field ADMIN "$2")/metrics" | awk -v name="$1{" 'index($0, name) == 1 { printf "%.0f\n", $2 }'; }
log_megabytes() { echo $(($(metric raftmq_log_bytes "$1") / 1000000)); }

bench() { "$raftmq" bench "$@" --no-progress -o csv; }

# column NAME [STREAM]: a value of the bench report on the standard input, of its first stream or the one that is named.
column() {
  awk -F, -v name="$1" -v stream="${2:-}" '
    NR == 1 { for (i = 1; i <= NF; i++) at[$i] = i; next }
    !found && (stream == "" || $at["stream"] == stream) { print $at[name]; found = 1 }'
}

# nodes [ROLE]: the processes of the members, or of those with that role.
nodes() { "$raftmq" dev status --dir "$dir" | awk -v role="${1:-}" 'NR > 1 && $3 ~ /^(leader|follower)$/ && (role == "" || $3 == role) { print $2 }'; }

# ticks [ROLE]: hundredths of a second of CPU that they have used.
ticks() { for pid in $(nodes "${1:-}"); do cat "/proc/$pid/stat"; done | awk '{ used += $14 + $15 } END { print used }'; }

# memory FIELD ROLE: MiB of the largest member with that role.
memory() { for pid in $(nodes "$2"); do awk -v field="$1:" '$1 == field { print int($2 / 1024) }' "/proc/$pid/status"; done | sort -n | tail -1; }

# seconds COMMAND…: how long it takes.
seconds() {
  local from=$EPOCHREALTIME
  "$@" >/dev/null
  awk -v from="$from" -v to="$EPOCHREALTIME" 'BEGIN { printf "%.1f\n", to - from }'
}

# caught_up NODE: starts a member and returns when it has applied what the leader has.
caught_up() {
  "$raftmq" dev start "$1" --dir "$dir"
  until "$raftmq" dev status --dir "$dir" | awk -v node="$1" '
    $3 == "leader" { has = $10 }
    $1 == node && $3 == "follower" { applied = $10 }
    END { exit !(has != "" && applied >= has) }'; do sleep 0.05; done
}

# costs IDLE WHAT: a row with the memory of leader and follower above IDLE (MiB), and the times of restarts, while something is kept.
costs() {
  local idle=$1 leader follower down crash one node
  leader=$(($(memory VmHWM leader) - idle)) follower=$(($(memory VmHWM follower) - idle))
  say "$2"
  "$raftmq" dev down --dir "$dir" >/dev/null
  down=$(seconds "$raftmq" dev up --dir "$dir")
  for node in n0 n1 n2; do "$raftmq" dev kill "$node" --dir "$dir" >/dev/null; done
  crash=$(seconds "$raftmq" dev up --dir "$dir")
  node=$("$raftmq" dev status --dir "$dir" | awk '$3 == "leader" { print $1 }')
  "$raftmq" dev kill "$node" --dir "$dir" >/dev/null
  until bench produce --messages 1 >/dev/null 2>&1; do sleep 0.1; done # another one leads
  one=$(seconds caught_up "$node")
  printf '%s | %s | %s | %s | %s\n' "$leader MiB" "$follower MiB" "$down s" "$crash s" "$one s"
}

# rate KIND BENCH-ARGUMENTS…: adds the messages a second of a run to the rows of $round.
rate() {
  local rate
  rate=$(bench "${@:2}" | column messages_per_second)
  printf '%s\t%s\t%s\n' "$round" "$1" "$rate" >>"$work/rows"
}

# ratios PLAIN KIND…: a table row for each kind that was measured: its ratio to the plain ones of the same round, and its median rate.
ratios() {
  local plain=$1 kind
  for kind in "${@:2}"; do
    awk -F '\t' -v plain="$plain" -v kind="$kind" "$(<scripts/measure/median.awk)"'
      $2 == plain { of[$1] = $3 }
      $2 == kind { round[++n] = $1; rate[n] = $3 + 0 }
      END {
        if (!n) exit
        for (i = 1; i <= n; i++) ratio[i] = rate[i] / of[round[i]]
        middle = median(ratio, n); usual = median(rate, n)
        printf "| %s | %.2f (%.2f–%.2f) | %." (usual < 10 ? 1 : 0) "f |\n", kind, middle, ratio[1], ratio[n], usual
      }' "$work/rows"
  done
}
