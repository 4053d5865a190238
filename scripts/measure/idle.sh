#!/usr/bin/env bash
# Measures what clients cost that have nothing to do, on a three-node group of this machine. docs/performance.md quotes its table.
#
#   scripts/measure/idle.sh [COUNT [SECONDS]]   default: 9900 clients, and 60 s until their memory is read
#
# All clients are connected to the leader, which tells the followers of them. TMPDIR is where the data lies, 1 GB at most. PORT (25800) to PORT+99 are used.
set -euo pipefail
cd "$(dirname "$0")/../.."

count=${1:-9900} settles=${2:-60} port=${PORT:-25800}
# shellcheck source=scripts/measure/members.sh
. scripts/measure/members.sh

# encrypt: the group speaks TLS, too.
encrypt() {
  "$raftmq" dev down --dir "$dir" >/dev/null
  printf 'tls {\n  cert_file = "%s"\n  key_file = "%s"\n}\n' "$work/tls/n0.pem" "$work/tls/n0.key" >>"$dir/cluster.hcl"
  "$raftmq" dev up --dir "$dir" >/dev/null
}

# clients KIND [tls]: a table row.
clients() {
  local leader follower address before pid
  group "$raftmq"
  if (($# > 1)); then encrypt; fi
  "$raftmq" topic create idle --queues 32 >/dev/null
  leader=$(memory VmRSS leader) follower=$(memory VmRSS follower)
  address=$("$raftmq" dev status --dir "$dir" | awk '$3 == "leader" { print $6 }')
  coproc "$work/idle" "$1" "$address" idle "$count" "${@:2}"
  pid=$COPROC_PID
  read -r -u "${COPROC[0]}" _
  sleep "$settles"
  before=$(ticks leader)
  sleep 10
  printf '| %s | %s MiB | %s MiB | %s %% |\n' "$*" $(($(memory VmRSS leader) - leader)) $(($(memory VmRSS follower) - follower)) \
    "$(awk -v t="$(($(ticks leader) - before))" 'BEGIN { print t / 10 }')"
  kill "$pid"
  wait "$pid" || true
}

build "$raftmq"
go build -trimpath -o "$work/idle" ./test/idle
"$raftmq" config init "$work/tls.hcl" --hosts 127.0.0.1 --tls >/dev/null
echo "| $count clients | Leader, above idle | Follower, above idle | CPU of the leader |"
echo '|---|---|---|---|'
for kind in silent heartbeat pull "heartbeat tls" "pull tls"; do
  say "$kind"
  # shellcheck disable=SC2086 # two words
  clients $kind
done
