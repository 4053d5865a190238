#!/usr/bin/env bash
# Measures what users and TLS cost the senders of a three-node group of this machine. docs/performance.md quotes its table.
#
#   scripts/measure/security.sh [ROUNDS]   default: 5
#
# Runs take turns, and each is compared with the plain one of its round. Let nothing else run meanwhile: a round takes half a minute.
# TMPDIR is where the data lies. PORT (25600) to PORT+99 are used.
set -euo pipefail
cd "$(dirname "$0")/../.."

rounds=${1:-5} port=${PORT:-25600}
# shellcheck source=scripts/measure/members.sh
. scripts/measure/members.sh

# rate KIND: the messages a second of a run, with 1 and with 128 in flight.
rate() {
  local flight
  for flight in 1 128; do
    printf '%s\t%s\t%s\n' "$round" "$1, $flight" "$(bench produce --concurrency $flight --warmup 1s --duration 3s | column messages_per_second)" >>"$work/rows"
  done
}

# signed COMMAND…: as the user who may do everything.
signed() { ROCKETMQ_ACCESS_KEY=admin ROCKETMQ_SECRET_KEY=$(cat "$work/secret") "$@"; }

# encrypted COMMAND…: by TLS.
encrypted() { RAFTMQ_TLS_CA=$certificates/ca.pem "$@"; }

build "$raftmq"
"$raftmq" config init "$work/cluster.hcl" --hosts 127.0.0.1 --tls >/dev/null
certificates=$(dirname "$(find "$work" -name ca.pem)")
group "$raftmq"
"$raftmq" dev down --dir "$dir" >/dev/null
printf 'tls {\n  cert_file = "%s/n0.pem"\n  key_file = "%s/n0.key"\n  ca_file = "%s/ca.pem"\n}\n' "$certificates" "$certificates" "$certificates" >>"$dir/cluster.hcl"
"$raftmq" dev up --dir "$dir" >/dev/null
head -c 24 /dev/urandom | base64 >"$work/secret"
"$raftmq" user create admin --super --password-file "$work/secret" >/dev/null

for round in $(seq "$rounds"); do
  say "round $round"
  rate plain
  encrypted rate TLS
  signed "$raftmq" acl on --yes --dir "$dir" >/dev/null
  signed rate users
  signed encrypted rate both
  signed "$raftmq" acl off --dir "$dir" >/dev/null
done

echo '| Beside plain sends | 1 in flight | 128 in flight |'
echo '|---|---|---|'
for kind in users TLS both; do
  printf '| %s |' "$kind"
  for flight in 1 128; do
    awk -F '\t' -v plain="plain, $flight" -v kind="$kind, $flight" "$(<scripts/measure/median.awk)"'
      $2 == plain { of[$1] = $3 }
      $2 == kind { r[++n] = $3 / of[$1] }
      END { middle = median(r, n); printf " %.2f (%.2f–%.2f) |", middle, r[1], r[n] }' "$work/rows"
  done
  echo
done
