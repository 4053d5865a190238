#!/usr/bin/env bash
# Builds the image raftmq-rocketmq, and runs the commands of RocketMQ's compose files in its file system, with its user,
# environment and entry point. It needs root, jq, ip and curl, but no container engine, and has a network of its own.
#
#   rocketmq-image.sh [ARCHIVE]   ARCHIVE is an image that "make packages" has made
set -euo pipefail
[ "$(id -u)" = 0 ] || { echo "NOT TRIED: it needs root"; exit; }
arch=$(go env GOARCH)
if [ -z "${IMAGE_WORK-}" ]; then
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  [ $# = 1 ] || go run -C "$(dirname "$0")/../deploy/pack" . -arch "$arch" -desktop '' -rocketmq-image -out "$work"
  tar -C "$work" -xf "${1:-$(echo "$work"/raftmq-rocketmq_*_image.tar)}"
  IMAGE_WORK=$work unshare --mount --net --pid --fork --mount-proc --kill-child "$0" # its mounts and processes end with it
  exit
fi
work=$IMAGE_WORK root=$IMAGE_WORK/root base=24700

# blob FILTER FILE prints the path of the blob that a part of a JSON file describes.
blob() { echo "$work/blobs/$(jq -r "$1 | .digest" "$2" | tr : /)"; }
manifest=$(blob ".manifests[] | select(.platform.architecture == \"$arch\")" "$(blob '.manifests[0]' "$work/index.json")")
setting() { jq -r ".config.$1" "$(blob .config "$manifest")"; }
user=$(setting User) directory=$(setting WorkingDir) entrypoint=$(setting 'Entrypoint[]') environment=$(setting 'Env[]')
mkdir -p "$root"/{dev/shm,proc}
chmod 1777 "$root/dev/shm"
tar -C "$root" --numeric-owner -xf "$(blob '.layers[0]' "$manifest")"
touch "$root/dev/null"
mount --bind /dev/null "$root/dev/null"
mount -t proc proc "$root/proc"
mount -t tmpfs tmpfs /run # for the names of ip netns
ip link set lo up
home=/home/rocketmq
conf=$home/rocketmq-5.3.2/conf

# container COMMAND... replaces the shell with a command in the image, in the network of $host if that is set.
container() {
  exec ${host:+ip netns exec "$host"} env -i $environment "HOME=$home" "NAMESRV_ADDR=$NAMESRV_ADDR" \
    "$(command -v unshare)" --root "$root" --wd "$directory" --setuid "${user%:*}" --setgid "${user#*:}" "$entrypoint" "$@"
}
run() { (container "$@"); }
start() { container "$@" >>"$work/log" 2>&1 & }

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
broker() { printf '%s\n' brokerIP1=127.0.0.1 bindAddress=127.0.0.1 "listenPort=$((base + $2))" "storePathRootDir=$home/store/$1" "${@:3}" >"$root$conf/$1"; }
proxy() { echo "{\"grpcServerPort\": $((base + $2)), \"remotingListenPort\": $((base + $2 + 1))${3:-}}" >"$root$conf/$1"; }
grpc() { curl -si --noproxy '*' --http2-prior-knowledge -H content-type:application/grpc -d '' "$1/a/b"; }

echo "The compose file of RocketMQ's quick start: three hosts, and no mounted file"
ip link add compose up type bridge
ip address add 172.30.0.1/24 dev compose
echo 127.0.0.1 localhost >"$root/etc/hosts"
n=1
for name in rmqnamesrv rmqbroker rmqproxy; do
  ip netns add $name
  ip link add $name up master compose type veth peer eth0 netns $name
  ip -n $name address add 172.30.0.$((++n))/24 dev eth0
  for link in lo eth0; do ip -n $name link set $link up; done
  echo "172.30.0.$n $name" >>"$root/etc/hosts"
done
NAMESRV_ADDR=rmqnamesrv:9876
for name in proxy broker namesrv; do host=rmq$name start sh mq$name; done
expect '^ready' run $(setting 'Healthcheck.Test[1:][]')
host=rmqbroker expect '172.30.0.3:10911 success' run bash -c 'sh mqadmin updatetopic -t TestTopic -c DefaultCluster'
expect SEND_OK run sh -c 'sleep 1 && mqadmin sendMessage -t TestTopic -p hello | grep SEND'
expect hello run raftmq topic consume TestTopic --from first --count 1
for port in 8080 8081; do expect grpc-status grpc 172.30.0.4:$port; done
expect SEND_OK run sh -c 'echo relayed | raftmq topic produce TestTopic -n rmqproxy:8080'
expect relayed run raftmq topic consume TestTopic --from first --count 2 -n rmqproxy:8080
expect healthy run bash -c 'exec 3<>/dev/tcp/rmqnamesrv/9876 && echo healthy'
host=rmqbroker expect :10911 run netstat -ltn
for pid in $(jobs -p); do kill "$pid" && wait "$pid"; done

echo "Two masters, one with a proxy, and a separate proxy"
NAMESRV_ADDR=127.0.0.1:$base
printf '%s\n' "listenPort=$base" bindAddress=127.0.0.1 >"$root$conf/namesrv.conf"
broker broker.conf 10 brokerName=a metricsExporterType=PROM "metricsPromExporterPort=$((base + 1))"
broker b.conf 20 brokerName=b
install -d -o "${user%:*}" "$root$home/store/broker.conf"{,/config}
echo '{"topicConfigTable": {"mounted": {"readQueueNums": 2, "writeQueueNums": 2}}}' >"$root$home/store/broker.conf/config/topics.json"
proxy rmq-proxy.json 2
proxy alone.json 4
start nameserver -c ../conf/namesrv.conf
start sh mqbroker --enable-proxy -c "$conf/broker.conf"
expect ":$((base + 10))" run sh mqadmin clusterList
expect mounted run sh mqadmin topicList
start sh mqproxy -pc "$conf/alone.json"
start sh mqbroker -c ../conf/b.conf
expect ":$((base + 20))" run sh mqadmin clusterList
expect ":$((base + 20)) success" run sh mqadmin updatetopic -t orders -c DefaultCluster
for name in a b; do expect SEND_OK run ./mqadmin sendMessage -t orders -p "to-$name" -b $name -i 0; done
for port in 2 3 4 5; do expect grpc-status grpc "127.0.0.1:$((base + port))"; done
expect 'messages_in_total.*node_id="a".*topic="orders"' curl -s --noproxy '*' "127.0.0.1:$((base + 1))/metrics"

echo "A new container at another address, with its volume and without"
kill $! && wait $!
broker b.conf 30 brokerName=b
start sh mqbroker -c ../conf/b.conf
expect ":$((base + 30))" run sh mqadmin clusterList
expect to-b run sh mqadmin printMsg -t orders
kill $! && wait $!
rm -r "$root$home/store/b.conf"
start sh mqbroker -c ../conf/b.conf
expect SEND_OK run sh mqadmin sendMsgStatus -b b -c 1

echo "DLedger"
for n in 0 1 2; do
  broker n$n.conf $((40 + 10 * n)) brokerName=d enableDLegerCommitLog=true dLegerGroup=d dLegerSelfId=n$n \
    "dLegerPeers=n0-127.0.0.1:$((base + 45));n1-127.0.0.1:$((base + 55));n2-127.0.0.1:$((base + 65))"
  start sh mqbroker -c ../conf/n$n.conf
  pids[n]=$!
done
for port in 40 50 60; do expect ":$((base + port))" run sh mqadmin clusterList; done
kill -9 "${pids[0]}"
expect SEND_OK run sh mqadmin sendMsgStatus -b d -c 1

echo "Authentication"
proxy secure.json 76 ', "authenticationEnabled": true'
expect 'does not ask for a login' run sh mqproxy -pc ../conf/secure.json
NAMESRV_ADDR=127.0.0.1:$((base + 70))
printf '%s\n' "listenPort=$((base + 70))" bindAddress=127.0.0.1 >"$root$conf/namesrv.conf"
broker secure.conf 80 brokerName=s authenticationEnabled=true 'initAuthenticationUser={"username":"operator","password":"example-word"}'
start sh mqnamesrv -c ../conf/namesrv.conf
start sh mqbroker -c ../conf/secure.conf
start sh mqproxy -pc ../conf/secure.json
expect 'requires authentication' run sh mqadmin sendMsgStatus -b s -c 1
printf '%s\n' 'accessKey: operator' 'secretkey: example-word' >"$root$conf/tools.yml"
expect secretKey run sh mqadmin sendMsgStatus -b s -c 1
printf '%s\n' 'accessKey: operator' 'secretKey: example-word' >"$root$conf/tools.yml"
expect SEND_OK run sh mqadmin sendMsgStatus -b s -c 1
expect grpc-status grpc "127.0.0.1:$((base + 76))"
! grep example-word "$work/log"
