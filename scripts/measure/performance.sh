#!/usr/bin/env bash
# Measures raftmq beside Apache RocketMQ, and writes the tables of docs/performance.md and of the READMEs. It refuses a busy machine.
#
#   scripts/measure/performance.sh [FLAG…]     measures; -help lists the flags, such as -baseline PROGRAM and -limit 20m
#   scripts/measure/performance.sh -rounds 0   measures only the mixed workload
#   scripts/measure/performance.sh prepare     only downloads and compiles, into ~/.cache/raftmq/performance
#   scripts/measure/performance.sh -render     writes the tables again from docs/performance.jsonl
#
# It needs Linux with user namespaces and /dev/net/tun, ip, Go, a JDK 25, Maven, 20 GB of memory, and 40 GB in TMPDIR, on the disk under test.
# RAFTMQ names a program to measure instead of this source. test/performance/doc.go describes the method.
set -euo pipefail
cd "$(dirname "$0")/../.."
export CGO_ENABLED=0

grpc_client=5.2.2 pom=scripts/peers/rocketmq/pom.xml
rocketmq=$(sed -n 's/.*<rocketmq.version>\(.*\)<.*/\1/p' $pom)
tools=${XDG_CACHE_HOME:-$HOME/.cache}/raftmq/performance/$rocketmq-$grpc_client

prepare() {
  local commit # Go notes none in a linked work tree
  commit=$(git describe --always --dirty --abbrev=12 --exclude '*' 2>/dev/null) || true
  [ -n "${RAFTMQ:-}" ] || go build -trimpath -ldflags "-X github.com/raftmq/raftmq/internal/release.commit=$commit" -o "$tools/raftmq" ./cmd/raftmq
  scripts/peers/rocketmq/proxy.sh fetch "$tools"
  [ -d "$tools/grpc" ] || mvn -q -B -f $pom dependency:copy -Dartifact=org.apache.rocketmq:rocketmq-client-java:$grpc_client -DoutputDirectory="$tools/grpc"
  if ! cmp -s scripts/peers/stock/Producers.java "$tools/Producers.java"; then
    javac -proc:none -cp "$tools/grpc/*:$tools/lib/*" -d "$tools/classes" scripts/peers/stock/Producers.java
    cp scripts/peers/stock/Producers.java "$tools"
  fi
}

go build -trimpath -o "$tools/performance" ./test/performance
case ${1:-} in
  prepare) prepare; exit ;;
  -render | -help | --help | -h) ;;
  *) prepare ;;
esac
exec "$tools/performance" -tools "$tools" -raftmq "${RAFTMQ:-$tools/raftmq}" -peers "RocketMQ $rocketmq" "$@"
