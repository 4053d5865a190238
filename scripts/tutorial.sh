#!/usr/bin/env bash
# Runs the commands of docs/tutorial.md from the page's text, and checks the output that the page promises. Only the
# ports differ: they begin at PORT_BASE. Needs Java 17 and Maven. TEST_BINARY names the program; otherwise it is built.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
base=${PORT_BASE:-27000}
work=$(mktemp -d)
consumer= consumer_command= repeats=0

clean_up() {
  [[ -z $consumer ]] || kill "$consumer" || true
  [[ ! -d $work/raftmq-dev ]] || "$work/raftmq" dev down --dir "$work/raftmq-dev"
  rm -rf "$work"
}
trap clean_up EXIT

fail() {
  echo "FAIL: $*" >&2
  exit 1
}

# may_repeat reports whether the output in a file shows that a request of a Java client timed out. That happens to a
# cold JVM on a busy machine, because the examples keep the client's timeout of 3 s.
may_repeat() {
  grep -qE 'Remoting(TooMuchRequest|Timeout|SendRequest|Connect)Exception' "$1" && ((++repeats <= 10))
}

# run runs one command of the page. The consumer stays in the background, as if in its own terminal.
run() {
  local command=${1//:9876/:$base}
  command=${command/dev up/dev up --port-base $base}
  echo "\$ $command"
  if [[ $command == *OrderConsumer ]]; then
    eval "exec $command" >consumer.out 2>&1 &
    consumer=$! consumer_command=$1
  else
    until eval "$command" >last.out 2>&1; do
      may_repeat last.out || fail "$(cat last.out)"
    done
    cat last.out
  fi
}

# await waits until the consumer has printed a line.
await() {
  local deadline=$((SECONDS + 120))
  until grep -sxF "$1" consumer.out; do
    ((SECONDS < deadline)) || fail "the consumer did not print \"$1\": $(cat consumer.out)"
    if ! kill -0 "$consumer" 2>/dev/null; then
      consumer=
      may_repeat consumer.out || fail "the consumer has exited: $(cat consumer.out)"
      run "$consumer_command"
    fi
    sleep 0.2
  done
}

if [[ -n ${TEST_BINARY:-} ]]; then
  ln -s "$(realpath "$TEST_BINARY")" "$work/raftmq"
else
  go build -C "$root" -o "$work/raftmq" ./cmd/raftmq
fi
cd "$work"
mkdir examples
cp -r "$root/examples/java" examples/
export PATH=$work:$PATH
export JDK_JAVA_OPTIONS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC ${JDK_JAVA_OPTIONS:-}"

promise='prints `received ([^`]+)`'
in_block=false received=() read_back=0
while IFS= read -r line <&3; do
  if [[ $line == '```sh' ]]; then
    in_block=true
  elif [[ $line == '```' ]]; then
    in_block=false
  elif $in_block; then
    run "$line"
  elif [[ $line =~ $promise ]]; then
    received+=("${BASH_REMATCH[1]}")
    await "received ${BASH_REMATCH[1]}"
  fi
  if [[ $line == 'raftmq topic consume '* ]]; then
    for body in "${received[@]}"; do
      grep -qF "$body" last.out || fail "the topic lacks \"$body\""
      read_back=$((read_back + 1))
    done
  fi
done 3<"$root/docs/tutorial.md"

((read_back == 3)) || fail "$read_back messages were received and read back, want 3"
[[ ! -e raftmq-dev ]] || fail "the cluster's data is still there"
echo PASS
