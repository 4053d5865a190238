#!/usr/bin/env bash
# Runs the driver of a stock client for gRPC (test/compat/v5), which does what it reads and prints what it gets.
#
#   compat-v5.sh CLIENT build       fetches and builds; exit 3 and a line that says why if that cannot be here
#   compat-v5.sh CLIENT ENDPOINT    runs; ENDPOINT is the address of a member's gRPC port
#   compat-v5.sh all build          fetches and builds all that the tests need by default
#
# CLIENT is go, java, java-5.0.7, node, python or rust. The last one needs cargo and protoc, and minutes to build.
# "rocketmq build" fetches RocketMQ's proxy; "junit build" and "pytest build" prepare those examples.
# REQUEST_TIMEOUT is the clients' timeout in seconds (default 3, as their own); rust ignores it.
# ROCKETMQ_ACCESS_KEY and ROCKETMQ_SECRET_KEY, if set, are the credentials of the client.
set -euo pipefail

[ $# -eq 2 ] || { sed -n '2,11s/^# \{0,1\}//p' "$0" >&2; exit 2; }
client=$1 endpoint=$2
if [ "$*" = "all build" ]; then
  status=0
  for client in go java java-5.0.7 node python rocketmq junit pytest; do "$0" "$client" build || status=$?; done
  exit "$status"
fi
drivers=$(cd "$(dirname "$0")/../test/compat/v5" && pwd)
target=$drivers/target/$client
mkdir -p "$target/home"

# built FILES COMMAND...: runs the command, unless it did so for these files before: what it fetches may be out of reach later.
built() {
  local sum files=$1
  shift
  command -v "$1" >/dev/null || { echo "$client: there is no $1" >&2; exit 3; }
  sum=$(cd "$drivers" && find $files -type f -exec cat {} + | sha256sum)
  [ "$(cat "$target/built" 2>/dev/null)" != "$sum" ] || return 0
  "$@" >"$target/log" 2>&1 || { tail -n 5 "$target/log" >&2; echo "$client: $1 cannot build its driver" >&2; exit 3; }
  echo "$sum" >"$target/built"
}

case $client in
go) (cd "$drivers" && built "go go.mod go.sum" go build -o "$target/driver" ./go) ;;
java | java-5.0.7) built "$client" mvn -q -B -f "$drivers/$client/pom.xml" "-Dtarget=$target" compile dependency:copy-dependencies ;;
node)
  cmp -s "$drivers/node/package.json" "$target/package.json" || cp "$drivers/node/package.json" "$target"
  built node/package.json npm install --no-audit --no-fund --prefix "$target"
  ;;
python) built python/requirements.txt python3 -m pip install --upgrade --target "$target/lib" -r "$drivers/python/requirements.txt" ;;
rust) built rust cargo build --quiet --manifest-path "$drivers/rust/Cargo.toml" --target-dir "$target" ;;
rocketmq) built ../../../scripts/peers/rocketmq/pom.xml "$drivers/../../../scripts/peers/rocketmq/proxy.sh" fetch "$target" ;;
# No test has the tag "none", so Maven fetches all that a test run needs and runs no test.
junit) built "../../../examples/junit/pom.xml ../../../examples/junit/src" mvn -q -B -f "$drivers/../../../examples/junit/pom.xml" "-Dtarget=$target" -Dgroups=none test ;;
pytest) built ../../../examples/pytest/requirements.txt python3 -m pip install --upgrade --target "$target/lib" -r "$drivers/../../../examples/pytest/requirements.txt" ;;
*) echo "unknown client $client" >&2; exit 2 ;;
esac
[ "$endpoint" != build ] || exit 0

export REQUEST_TIMEOUT=${REQUEST_TIMEOUT:-3}
export HOME=$target/home # for the clients' logs
case $client in
go) exec "$target/driver" "$endpoint" ;;
java | java-5.0.7) exec java -Xmx256m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC "-Duser.home=$HOME" -cp "$target/classes:$target/lib/*" org.raftmq.v5.Driver "$endpoint" ;;
node) NODE_PATH=$target/node_modules exec node "$drivers/node/driver.js" "$endpoint" ;;
rust) exec "$target/debug/driver" "$endpoint" ;;
python) PYTHONPATH=$target/lib exec python3 "$drivers/python/driver.py" "$endpoint" ;;
esac
