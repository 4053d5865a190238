#!/usr/bin/env bash
# Runs a producer and a push consumer of a stock client with their default settings, which keep a journal (test/compat/internal/pair).
#
#   compat-pair.sh CLIENT build                               fetches and builds; exit 3 and a line that says why if that cannot be here
#   compat-pair.sh CLIENT NAMESRV topic=T journal=FILE ...    runs; further options: duration, drain (seconds), rate (a second), lanes
#   compat-pair.sh CLIENT NAMESRV access                      not the pair, but what the tests with credentials in test/compat ask for: all but go
#
# CLIENT is java-VERSION, spring-VERSION (rocketmq-spring-boot-starter), go, cpp (2.1.0) or node (ali-ons). CLIENT@SETTING=VALUE
# gives its producer one other setting, under the client's own name for it: java-5.5.1@sendLatencyFaultEnable=true, go@retry=16.
# grpc-java, grpc-go and so on are the gRPC clients of compat-v5.sh; they take their endpoints in place of NAMESRV.
set -euo pipefail

[ $# -ge 2 ] || { sed -n '2,10s/^# \{0,1\}//p' "$0" >&2; exit 2; }
client=${1%@*} namesrv=$2 setting=${1#"${1%@*}"}
shift 2
mode=pair
[ "${1:-}" != access ] || { mode=access; shift; }
[ -z "$setting" ] || set -- "$@" "producer.${setting#@}"
scripts=$(cd "$(dirname "$0")" && pwd)
compat=$scripts/../test/compat
target=$compat/target
mkdir -p "$target/home"

# without REASON: the client cannot be had on this machine.
without() { echo "$client: $*" >&2; exit 3; }

# fetched NAME FILE COMMAND...: runs the command, which installs NAME into its directory, unless it did so for this FILE before.
fetched() {
  local name=$1 file=$2
  shift 2
  command -v "$1" >/dev/null || without "there is no $1"
  cmp -s "$file" "$target/$name.built" && return
  "$@" >"$target/$name.log" 2>&1 || { tail -n 5 "$target/$name.log" >&2; without "$1 cannot fetch $name"; }
  cp "$file" "$target/$name.built"
}

build() {
  local rc=0
  case $client in
  go) (cd "$compat" && go build -o "$target/pair" ./cmd/pair) ;;
  grpc-*)
    (cd "$compat" && go build -o "$target/pair" ./cmd/pair)
    "$scripts/compat-v5.sh" "${client#grpc-}" build
    ;;
  java-* | spring-*)
    for command in java javac mvn; do command -v $command >/dev/null || without "there is no $command"; done
    "$scripts/compat-java.sh" "${client#java-}" build >"$target/$client.log" 2>&1 || rc=$?
    case $rc in
    0) ;;
    3) without "Maven cannot fetch what it needs" ;;
    *) cat "$target/$client.log" >&2; exit 1 ;;
    esac
    ;;
  cpp) fetched cpp "$compat/cpp/requirements.txt" python3 -m pip install --no-deps --upgrade --target "$target/cpp" -r "$compat/cpp/requirements.txt" ;;
  node)
    mkdir -p "$target/node"
    cp "$compat/node/package.json" "$target/node"
    fetched node "$compat/node/package.json" npm install --no-audit --no-fund --prefix "$target/node"
    ;;
  *) echo "unknown client $client" >&2; exit 2 ;;
  esac
}

build
[ "$namesrv" != build ] || exit 0
home=$HOME
export HOME=$target/home # the C++ client's log
case $client in
java-* | spring-*) exec "$scripts/compat-java.sh" "${client#java-}" "$namesrv" $mode "$@" ;;
cpp) PYTHONPATH=$target/cpp exec python3 "$compat/cpp/$mode.py" "namesrv=$namesrv" "$@" ;;
node) NODE_PATH=$target/node/node_modules exec node "$compat/node/$mode.js" "namesrv=$namesrv" "$@" ;;
go | grpc-*)
  flags=()
  [ "$client" = go ] || { flags=(-driver "$scripts/compat-v5.sh" -driver-client "${client#grpc-}"); export HOME=$home; }
  for option in "$@"; do
    case $option in duration=* | drain=*) option+=s ;; esac
    flags+=("-$option")
  done
  exec "$target/pair" -namesrv "$namesrv" -report /dev/null "${flags[@]}"
  ;;
esac
