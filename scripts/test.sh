#!/usr/bin/env bash
# Runs the tests of the project: the code's form, the packages with the race detector, crash states and corruptions, whole clusters in virtual
# time, real processes under real faults, every fuzz target, then the stock Go and Java clients against a three-node group, and with leaders killed
# under their load; the members' files are verified afterwards. About an hour on two cores.
#
#   scripts/test.sh            all of that
#   scripts/test.sh packages   only what needs no cluster
#   scripts/test.sh release    only what users install, see scripts/packages.sh
#   scripts/test.sh sweeps     only crash states and corruptions of log, state and queues
#   scripts/test.sh sim        only whole clusters in virtual time, see scripts/sim.sh
#   scripts/test.sh cluster    only real processes: under real faults (Linux and root; REQUIRE=all makes a skip a failure), and upgraded while they run
#   scripts/test.sh fuzz       only the fuzz targets, FUZZ_SECONDS each (default 20), two at a time
#   scripts/test.sh go         only the stock Go client against a three-node group
#   scripts/test.sh java       only the stock Java clients against a three-node group
#   scripts/test.sh console    only the pages of the console, in Chromium
#   scripts/test.sh grpc       only the stock clients for gRPC against a group of their own, whose leader is killed
#   scripts/test.sh failover   only the stock clients whose leader is killed (KILLS times, default 3), and killed for good, see scripts/failover.sh
#
# Needs Go. A stock client that cannot be had here is left out, which the last line says: Java needs a JDK, Maven and Maven Central, the C++ client
# Python with pip, the Node client npm. "java" fails then.
# Clusters listen on loopback, on PORT_BASE to PORT_BASE+99 (default 23400).
set -euo pipefail
cd "$(dirname "$0")/.."

port_base=${PORT_BASE:-23400}
kills=${KILLS:-3}
java_versions="4.9.8 5.5.0"
spring=spring-2.3.6
skipped= # the clients that are left out, with the reasons
work=$(mktemp -d)
dir=$work/dev
raftmq=$work/raftmq

step() { printf '\n=== %s  [%ss]\n' "$*" "$SECONDS"; }

# finish takes the cluster down however the script ends; its logs are shown when it failed.
finish() {
  local rc=$?
  if [ "$rc" -ne 0 ] && [ -d "$dir/log" ]; then
    tail -n 30 "$dir"/log/*.log || true
  fi
  [ -x "$raftmq" ] && "$raftmq" dev down --wipe --dir "$dir" >/dev/null 2>&1
  rm -rf "$work"
  exit "$rc"
}
trap finish EXIT

form() {
  step "gofmt, go vet, staticcheck of new files, exported names"
  scripts/form.sh
}

packages() {
  step "go test -race of all packages but test/upgrade"
  go list ./... | grep -v -e /test/upgrade$ -e /test/cluster$ | xargs go test -race -p 2 -timeout 40m
  go test -race -timeout 20m ./test/cluster # its brokers live in real time: no other tests beside them
}

release() {
  step "what users install"
  scripts/packages.sh
}

sweeps() {
  step "crash states and corruptions"
  scripts/sweeps.sh
}

fuzz() {
  step "every fuzz target for ${FUZZ_SECONDS:-20} s"
  scripts/fuzz.sh "${FUZZ_SECONDS:-20}"
}

sim() {
  step "whole clusters in virtual time"
  scripts/sim.sh
}

processes() {
  step "real processes under real faults"
  local out=$work/processes
  if ! RAFTMQ_REQUIRE=${REQUIRE:-} go test -count=1 -timeout 30m -v -parallel 2 ./test/cluster -histories "${HISTORIES:-10}" -scripted -rot 12 >"$out" 2>&1; then
    grep -v '^=== ' "$out" | tail -n 200
    return 1
  fi
  grep -E '^ok|^ *--- SKIP|is missing:|histories [0-9]+,|longest time without|back by rejoin|came back' "$out" | sed 's/^ *//'
  step "groups of earlier releases are upgraded while they run"
  go test -count=1 -timeout 30m -v ./test/upgrade >"$out" 2>&1 || { cat "$out"; return 1; }
  grep -E '^ok|--- SKIP|does not have|acknowledged' "$out" | sed 's/^ *//'
}

cluster_up() {
  step "three-node group on 127.0.0.1:$port_base"
  CGO_ENABLED=0 go build -trimpath -o "$raftmq" ./cmd/raftmq
  "$raftmq" dev up --nodes 3 --dir "$dir" --port-base "$port_base"
  export NAMESRV_ADDR=127.0.0.1:$port_base
}

go_client() {
  step "stock Go client rocketmq-client-go v2.1.2"
  (cd test/compat && go test -count=1 -timeout 30m ./...)
}

grpc_clients() {
  local out=$work/grpc
  step "stock clients for gRPC: Go, Java, Node, Python"
  if ! (cd test/compat/v5 && go test -count=1 -timeout 30m -v .) >"$out" 2>&1; then
    grep -v '^=== ' "$out" | tail -n 200
    return 1
  fi
  grep -E '^ok|there is no|cannot build' "$out" | sort -u
}

console_pages() {
  step "the pages of the console, in Chromium"
  if ! command -v chromium >/dev/null; then
    skipped+="${skipped:+; }the console: there is no chromium"
    return
  fi
  (cd test/console && go test -count=1 -timeout 30m ./...)
}

# fetch_others has the clients that only the fail-over runs need fetched, while other tests run.
others="cpp node"
fetch_others() {
  local client
  for client in $others; do
    { rc=0; scripts/compat-pair.sh "$client" build 2>"$work/$client.why" || rc=$?; echo $rc >"$work/$client.rc"; } &
  done
}

# left_out WHY_FILE: the last line says why.
left_out() { skipped+="${skipped:+; }$(tail -n 1 "$1")"; }

# prepare_java builds the Java clients. Where that cannot be, java_versions is empty afterwards; a wrong program fails.
prepare_java() {
  local version rc=0
  step "build of the stock Java clients"
  for version in $java_versions $spring; do
    scripts/compat-pair.sh "java-$version" build 2>"$work/build.log" || rc=$?
    case $rc in
    0) ;;
    3) left_out "$work/build.log"; java_versions=; return ;;
    *) cat "$work/build.log" >&2; return 1 ;;
    esac
  done
}

java_clients() {
  local version
  for version in $java_versions; do java_client "$version"; done
}

# java_client VERSION runs all cases. While the leader changes, as it does when the machine is starved of CPU or its disk stalls, stock clients fail
# sends and store some twice: what failed then is run again.
java_client() {
  local before out=$work/java-$1.jsonl
  before=$(term)
  step "stock Java client $1"
  if scripts/compat-java.sh "$1" "$NAMESRV_ADDR" | tee "$out"; then return; fi
  [ "$(term)" != "$before" ] || return 1
  step "the leader changed from term $before to $(term): what failed, again"
  # shellcheck disable=SC2046
  scripts/compat-java.sh "$1" "$NAMESRV_ADDR" $(sed -n 's/^{"name":"\([^"]*\)","ok":false.*/\1/p' "$out")
}

# java_applications has them use, side by side, what a broker does for them while two leaders die, on a group of the test's own.
java_applications() {
  [ -n "$java_versions" ] || return 0
  step "Java $java_versions $spring: transactions, timed messages, requests and listeners while leaders die"
  (cd test/compat && COMPAT_JAVA="$java_versions $spring" go test -count=1 -timeout 30m -run TestApplicationsWhileLeadersDie .)
}

# access has stock clients do what their users may and may not, in plain text and by TLS, while the leader of a group of the test's own dies.
access() {
  [ -n "$java_versions" ] || return 0
  step "users, rules and TLS: Go, Java 5.5.0"
  (cd test/compat && COMPAT_CLIENTS=java-5.5.0 go test -count=1 -timeout 30m -run TestAccessOfStockClients .)
}

# term is the group's: of the last election.
term() { "$raftmq" dev status --dir "$dir" -o json | sed -n 's/.*"term": *\([0-9]*\).*/\1/p' | sort -n | tail -1; }

verify() {
  step "raftmq debug verify of the three stopped members"
  "$raftmq" dev down --dir "$dir"
  local node
  for node in n0 n1 n2; do "$raftmq" debug verify "$dir/$node/RaftNode00"; done
}

fail_over() {
  local clients=go client
  for client in $java_versions; do clients+=,java-$client; done
  wait
  for client in $others; do
    if [ "$(cat "$work/$client.rc")" = 0 ]; then clients+=,$client; else left_out "$work/$client.why"; fi
  done
  step "$kills kills of the leader, and one for good, under default producers and push consumers: $clients"
  scripts/failover.sh count="$kills" pause=3 down=2 last=20 rate=100 port="$port_base" clients="$clients" out="$work/failover.json" kill dead-leader
}

case "${1:-all}" in
  packages) form; packages ;;
  release)  release ;;
  sweeps)   sweeps ;;
  sim)      sim ;;
  cluster)  processes ;;
  fuzz)     fuzz ;;
  go)       cluster_up; go_client; verify ;;
  console)  console_pages ;;
  grpc)     grpc_clients ;;
  java)     prepare_java; [ -n "$java_versions" ] || { echo "$skipped" >&2; exit 1; }; cluster_up; java_clients; java_applications; access; verify ;;
  failover) fetch_others; prepare_java; fail_over ;;
  all)      fetch_others; form; packages; console_pages; release; sweeps; sim; processes; fuzz; prepare_java; cluster_up; go_client; java_clients; java_applications; access; verify; grpc_clients; fail_over ;;
  *)        sed -n '6,20s/^# \{0,1\}//p' "$0" >&2; exit 2 ;;
esac
step "all passed${skipped:+, but without: $skipped}"
