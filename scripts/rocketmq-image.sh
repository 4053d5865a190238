#!/usr/bin/env bash
# Runs the commands of RocketMQ's compose files in the directories of deploy/rocketmq/Dockerfile, without containers.
#
#   [PORT_BASE=24700] [TEST_BINARY=raftmq] rocketmq-image.sh   uses 100 ports
set -euo pipefail
cd "$(dirname "$0")/.."
work=$(mktemp -d) base=${PORT_BASE:-24700}
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
[ -n "${TEST_BINARY:-}" ] || go build -o "$work/raftmq" ./cmd/raftmq
sh deploy/rocketmq/install.sh "$work/home" "$(realpath "${TEST_BINARY:-$work/raftmq}")"
export HOME=$work/home ROCKETMQ_HOME=$work/home/rocketmq NAMESRV_ADDR=127.0.0.1:$base
conf=$HOME/rocketmq-5.3.2/conf
cd "$ROCKETMQ_HOME/bin"

start() { ./docker-entrypoint.sh "$@" >>"$work/log" 2>&1 & }

# expect PATTERN COMMAND... repeats a command until its output matches.
expect() {
  local end=$((SECONDS + 90))
  until "${@:2}" >"$work/out" 2>&1 || true; grep -q -- "$1" "$work/out"; do
    ((SECONDS < end)) || { tail -n 30 "$work/log" "$work/out"; echo "FAIL ${*:2}: want $1"; exit 1; }
    sleep 1
  done
  echo "ok   ${*:2}: $1"
}

# broker FILE PORT LINE... writes a broker.conf.
broker() { printf '%s\n' brokerIP1=127.0.0.1 bindAddress=127.0.0.1 "listenPort=$((base + $2))" "storePathRootDir=$HOME/store/$1" "${@:3}" >"$conf/$1"; }
proxy() { echo "{\"grpcServerPort\": $((base + $2)), \"remotingListenPort\": $((base + $2 + 1))${3:-}}" >"$conf/$1"; }
grpc() { curl -si --noproxy '*' --http2-prior-knowledge -H content-type:application/grpc -d '' "127.0.0.1:$((base + $1))/a/b"; }

echo "Two masters, one with a proxy, and a separate proxy"
printf '%s\n' "listenPort=$base" bindAddress=127.0.0.1 >"$conf/namesrv.conf"
broker broker.conf 10 brokerName=a metricsExporterType=PROM "metricsPromExporterPort=$((base + 1))"
broker b.conf 20 brokerName=b
proxy rmq-proxy.json 2
proxy alone.json 4
start nameserver -c ../conf/namesrv.conf
start sh mqbroker --enable-proxy -c "$conf/broker.conf"
expect ":$((base + 10))" sh mqadmin clusterList
start sh mqproxy -pc "$conf/alone.json"
start sh mqbroker -c ../conf/b.conf
expect ":$((base + 20))" sh mqadmin clusterList
expect ":$((base + 20)) success" sh mqadmin updatetopic -t orders -c DefaultCluster
for name in a b; do expect SEND_OK ./mqadmin sendMessage -t orders -p "to-$name" -b $name -i 0; done
for port in 2 3 4 5; do expect grpc-status grpc $port; done
expect 'messages_in_total.*node_id="a".*topic="orders"' curl -s --noproxy '*' "127.0.0.1:$((base + 1))/metrics"

echo "A new container at another address, with its volume and without"
kill $! && wait $!
broker b.conf 30 brokerName=b
start sh mqbroker -c ../conf/b.conf
expect ":$((base + 30))" sh mqadmin clusterList
expect to-b sh mqadmin printMsg -t orders
kill $! && wait $!
rm -r "$HOME/store/b.conf"
start sh mqbroker -c ../conf/b.conf
expect SEND_OK sh mqadmin sendMsgStatus -b b -c 1

echo "DLedger"
for n in 0 1 2; do
  broker n$n.conf $((40 + 10 * n)) brokerName=d enableDLegerCommitLog=true dLegerGroup=d dLegerSelfId=n$n \
    "dLegerPeers=n0-127.0.0.1:$((base + 45));n1-127.0.0.1:$((base + 55));n2-127.0.0.1:$((base + 65))"
  start sh mqbroker -c ../conf/n$n.conf
  pids[n]=$!
done
for port in 40 50 60; do expect ":$((base + port))" sh mqadmin clusterList; done
kill -9 "${pids[0]}"
expect SEND_OK sh mqadmin sendMsgStatus -b d -c 1

echo "Authentication"
proxy secure.json 76 ', "authenticationEnabled": true'
expect 'does not ask for a login' sh mqproxy -pc ../conf/secure.json
export NAMESRV_ADDR=127.0.0.1:$((base + 70))
printf '%s\n' "listenPort=$((base + 70))" bindAddress=127.0.0.1 >"$conf/namesrv.conf"
broker secure.conf 80 brokerName=s authenticationEnabled=true 'initAuthenticationUser={"username":"operator","password":"example-word"}'
start sh mqnamesrv -c ../conf/namesrv.conf
start sh mqbroker -c ../conf/secure.conf
start sh mqproxy -pc ../conf/secure.json
expect 'requires authentication' sh mqadmin sendMsgStatus -b s -c 1
printf '%s\n' 'accessKey: operator' 'secretkey: example-word' >"$conf/tools.yml"
expect secretKey sh mqadmin sendMsgStatus -b s -c 1
printf '%s\n' 'accessKey: operator' 'secretKey: example-word' >"$conf/tools.yml"
expect SEND_OK sh mqadmin sendMsgStatus -b s -c 1
expect grpc-status grpc 76
! grep example-word "$work/log"
