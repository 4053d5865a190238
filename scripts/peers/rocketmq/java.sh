# What single.sh, replicated.sh and proxy.sh share, to be sourced by them: dir is where a process keeps its files, here has pom.xml.
set -euo pipefail
mkdir -p "$dir"
trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT
trap exit INT TERM

# fetch brings the jars, once for a directory.
fetch() { [ -d "$dir/lib" ] || { mvn -q -B -f "$here/pom.xml" dependency:copy-dependencies -DoutputDirectory="$dir/lib.part" && mv "$dir/lib.part" "$dir/lib"; }; }

# node NAME OPTION... CLASS ARGUMENT...: RocketMQ writes its logs below user.home.
node() {
  mkdir -p "$dir/$1"
  ROCKETMQ_HOME=$dir/$1 ${launcher:-} java -Duser.home="$dir/$1" -cp "$dir/lib/*" "${@:2}" >"$dir/$1/out" 2>&1 &
}

# start_namesrv runs a name server on $port. It keeps the registrations of brokers that are suspended between measurements.
start_namesrv() {
  printf '%s\n' "listenPort=$port" bindAddress=127.0.0.1 scanNotActiveBrokerInterval=86400000 serverChannelMaxIdleTimeSeconds=86400 >"$dir/namesrv.conf"
  node namesrv -Xmx256m org.apache.rocketmq.namesrv.NamesrvStartup -c "$dir/namesrv.conf"
}

# start_broker N adds its addresses and paths to $dir/nN.conf, and runs it. The options are those of RocketMQ's own runbroker.sh, with less memory and
# without touching all of it at the start.
start_broker() {
  printf '%s\n' "namesrvAddr=127.0.0.1:$port" "listenPort=$((port + 10 * $1 + 10))" "storePathRootDir=$dir/n$1/store" \
    clientChannelMaxIdleTimeSeconds=86400 >>"$dir/n$1.conf"
  launcher=setsid node "n$1" -Xms"${HEAP:-2g}" -Xmx"${HEAP:-2g}" -XX:MaxDirectMemorySize="${DIRECT:-1g}" -XX:+UseG1GC -XX:G1HeapRegionSize=16m \
    -XX:G1ReservePercent=25 -XX:InitiatingHeapOccupancyPercent=30 -XX:SoftRefLRUPolicyMSPerMB=0 org.apache.rocketmq.broker.BrokerStartup -c "$dir/n$1.conf"
}
