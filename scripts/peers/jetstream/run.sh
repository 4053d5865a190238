#!/usr/bin/env bash
# Runs three NATS servers with JetStream on loopback until it is ended. Needs nats-server in PATH.
#
#   run.sh PORT DIR [SYNC]   clients on PORT to PORT+2, an empty store in DIR; SYNC is 2m, the servers' default, or always
set -euo pipefail

[ $# -ge 2 ] || { sed -n '2,4s/^# \{0,1\}//p' "$0" >&2; exit 2; }
port=$1 dir=$(realpath -m "$2") settings=$(realpath "$(dirname "$0")")/server.conf
export SYNC="\"${3:-2m}\"" # quoted: 2m would be the number 2,000,000
mkdir -p "$dir"
rm -rf "$dir"/n[012]

trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT
trap exit INT TERM
routes=nats://127.0.0.1:$((port + 10)),nats://127.0.0.1:$((port + 11)),nats://127.0.0.1:$((port + 12))
for i in 0 1 2; do
  setsid nats-server --config "$settings" --name "n$i" --addr 127.0.0.1 --port $((port + i)) --cluster_name bench \
    --cluster "nats://127.0.0.1:$((port + 10 + i))" --routes "$routes" --jetstream --store_dir "$dir/n$i" --log "$dir/n$i.log" &
done
wait
