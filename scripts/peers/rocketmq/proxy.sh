#!/usr/bin/env bash
# Runs the proxy of Apache RocketMQ, which serves clients for gRPC, in cluster mode until it is ended. Needs Java and Maven.
#
#   proxy.sh PORT DIR NAMESRV   gRPC on PORT, remoting on PORT+1, in front of the brokers that the name server NAMESRV knows
#   proxy.sh fetch DIR          only brings the jars to DIR
#
# PROXY_HEAP (1g) is its memory. It listens on all interfaces.
# With ROCKETMQ_ACCESS_KEY and ROCKETMQ_SECRET_KEY it signs its requests to the brokers as that user; it does not check its own clients.
[ $# = 3 ] || [ "$*" = "fetch ${2:-}" ] || { sed -n '2,8s/^# \{0,1\}//p' "$0" >&2; exit 2; }
port=$1 dir=$(realpath -m "$2") here=$(cd "$(dirname "$0")" && pwd)
. "$here/java.sh"
fetch
[ "$port" != fetch ] || exit 0

mkdir -p "$dir/proxy/conf"
signs=false
if [ -n "${ROCKETMQ_ACCESS_KEY:-}" ]; then
  signs=true
  (umask 077 && printf 'accessKey: %s\nsecretKey: %s\n' "$ROCKETMQ_ACCESS_KEY" "$ROCKETMQ_SECRET_KEY" >"$dir/proxy/conf/tools.yml")
fi
cat >"$dir/proxy.json" <<CONFIG
{"rocketMQClusterName": "DefaultCluster", "namesrvAddr": "$3", "localServeAddr": "127.0.0.1",
 "grpcServerPort": $port, "remotingListenPort": $((port + 1)), "grpcShutdownTimeSeconds": 1, "enableAclRpcHookForClusterMode": $signs}
CONFIG
node proxy -Xms"${PROXY_HEAP:-1g}" -Xmx"${PROXY_HEAP:-1g}" -XX:+UseG1GC org.apache.rocketmq.proxy.ProxyStartup -pm cluster -pc "$dir/proxy.json"
wait
