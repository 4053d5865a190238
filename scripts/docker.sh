#!/usr/bin/env bash
# Runs the manual's Docker commands from its text, both image archives, both Compose files and the Testcontainers class,
# on Docker engines of its own. It needs root, ip, curl, jq, Java and Maven. Without Docker and Compose in PATH, it also
# needs Debian 12 and micromamba.
#
#   docker.sh [DIRECTORY [PART...]]   DIRECTORY has the image archives of "make packages"; the parts are listed in $parts
#
# The engines have no network, so they pull nothing. That leaves out the first stage of the Dockerfiles, which needs the
# image golang, and the Ryuk container of Testcontainers.
set -euo pipefail
[ "$(id -u)" = 0 ] || { echo "NOT TRIED: it needs root"; exit; }
root=$(cd "$(dirname "$0")/.." && pwd) java=5.5.0
parts=${*:2} parts=${parts:-single_node compose compose_cluster rocketmq_image testcontainers three_machines}
maven=(mvn -q -B -f "$root/examples/junit/pom.xml" test -Dtest=ContainerTest)
. "$root/scripts/lib/engine.sh"
. "$root/scripts/lib/page.sh"

if [ -z "${DOCKER_WORK-}" ]; then
  work=$(mktemp -d)
  trap 'rm -rf "$work"; find /sys/fs/cgroup -depth -type d -path "*/raftmq-docker*" -delete 2>/dev/null || true' EXIT
  [ $# -gt 0 ] || go run -C "$root/deploy/pack" . -arch "$(go env GOARCH)" -desktop '' -rocketmq-image -out "$work/dist"
  [ $# = 0 ] || ln -s "$(realpath "$1")" "$work/dist"
  find_docker_tools
  for client in go java-$java; do "$root/scripts/compat-pair.sh" $client build; done
  [[ $parts != *testcontainers* ]] || TEST_IMAGE='' "${maven[@]}" "-Dtarget=$work/junit" # only fetches and compiles
  DOCKER_WORK=$work unshare --net --mount --pid --fork --mount-proc --kill-child "$0" "$work/dist" $parts
  exit
fi
work=$DOCKER_WORK
cd "$work"
version=$(basename dist/raftmq_*_image.tar _image.tar) version=${version#raftmq_}
export COMPOSE_PROGRESS=quiet PATH=$work/bin:$PATH
unset NAMESRV_ADDR http_proxy https_proxy HTTP_PROXY HTTPS_PROXY

fail() {
  for container in $(docker ps -aq); do docker logs --tail 15 "$container"; done
  echo "FAIL $*"
  exit 1
} >&2

# expect PATTERN COMMAND... repeats a command until its output matches.
expect() {
  local end=$((SECONDS + 120))
  until "${@:2}" >"$work/out" 2>&1 || true; grep -Eq -- "$1" "$work/out"; do
    ((SECONDS < end)) || fail "${*:2}: want $1, got: $(tail -n 30 "$work/out")"
    sleep 1
  done
  echo "ok   ${*:2}: $(grep -Em1 -- "$1" "$work/out" | cut -c1-200)"
}

# fill replaces the placeholders of a block, and drops "docker build": the archive stands in for its result.
fill() { sed -e "s/VERSION/$version/g" -e '/^docker build /d' <<<"$1"; }
run_filled() { bash "$1" pipefail -c "$(fill "$2")"; }
clean() { docker ps -aq | xargs -r docker rm -fv && docker volume ls -q | xargs -r docker volume rm; } >/dev/null
health() { docker inspect -f '{{.State.Health.Status}}' "$1"; }
status() { curl -s -o /dev/null -w '%{http_code}' "$@"; }

single_node() {
  page=$root/docs/install.md
  follow "Run a container" 1
  expect ^healthy health raftmq
  expect RAFTMQ_ADMIN_LISTEN docker logs raftmq
  expect SEND_OK raftmq topic produce TopicTest -m hello
  expect 'docker exec CONTAINER raftmq' raftmq topic create orders
  follow "Run a container" 2
  docker stop raftmq && docker rm raftmq
  follow "Run a container" 3
  expect 200 status http://127.0.0.1:8082/
  expect hello raftmq topic consume TopicTest --from first --count 1
  clean

  echo "A folder that Docker creates for root"
  expect 'chown -R 10911:10911' docker run --rm -v "$work/data:/data" raftmq
  chown -R 10911:10911 "$work/data"
  docker run -d --name raftmq -p 9876:9876 -p 10911:10911 -v "$work/data:/data" raftmq server --host 10.0.0.1
  expect SEND_OK raftmq topic produce TopicTest -m hello -n 10.0.0.1:9876
  expect created docker exec raftmq raftmq topic create orders
}

compose() {
  cd "$root/examples/compose"
  docker tag raftmq compose-raftmq
  BROKER_PORT=20911 docker compose up -d --wait
  expect SEND_OK raftmq topic produce orders -m hello
  expect hello raftmq topic consume orders --group billing --from first --count 1
  expect created docker compose exec raftmq raftmq topic create payments
  docker compose down
}

# java_pair NAME NAMESRV COMMAND... runs a stock producer and push consumer with default settings, behind COMMAND.
java_pair() {
  local target=$root/test/compat/java/target/$java
  exec "${@:3}" "$(realpath "$(command -v java)")" -Xmx256m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData "-Duser.home=$work/$1" \
    -cp "$target/classes:$target/lib/*" org.raftmq.compat.Main pair "$2" "topic=$1" "journal=$work/$1.jsonl" rate=20 lanes=4 duration=3600 drain=120
}
count() { grep -c "\"$2\"" "$work/$1.jsonl" || true; }

# await_deliveries waits until both Java clients have got 100 more messages.
await_deliveries() {
  local client want end=$((SECONDS + 180))
  for client in host container; do
    want=$(($(count $client delivered) + 100))
    until (($(count $client delivered) >= want)); do
      ((SECONDS < end)) || fail "the Java client on the $client gets no messages: $(tail "$work/$client.log")"
      sleep 1
    done
  done
}
leader() { docker compose exec "$1" raftmq cluster status -c /etc/raftmq/cluster.hcl | awk '/ leader / { print $2 }'; }

compose_cluster() {
  local client victim stored pids=() mounts=() path
  page=$root/README.md
  cd "$root" && follow "Three nodes with Docker" 1
  cd "$root/examples/compose-cluster"
  docker compose up -d --wait
  expect 'leader' docker compose exec n0 raftmq cluster status -c /etc/raftmq/cluster.hcl
  for port in 8082 8083 8084; do expect 200 status "http://127.0.0.1:$port/"; done
  expect 'created|unchanged' docker compose exec n1 raftmq topic create host
  expect 'created|unchanged' docker compose exec n2 raftmq topic create container
  expect 'docker exec' raftmq topic create refused
  expect 200 status -H 'Authorization: Bearer try-raftmq' http://127.0.0.1:8082/v1/users

  echo "Java $java on the host, and in a container that has the host's Java"
  tar -cT /dev/null | docker import - empty >/dev/null
  for path in /usr /lib /lib64 /etc/java-* "$(realpath "$(command -v java)" | sed 's|/bin/java$||')" "$root/test/compat/java/target"; do
    [ ! -e "$path" ] || mounts+=(-v "$path:$path:ro")
  done
  touch "$work"/{host,container}.jsonl
  java_pair host 127.0.0.1:9876 >"$work/host.log" 2>&1 &
  pids+=($!)
  java_pair container namesrv:9876 docker run --rm --network raftmq_default "${mounts[@]}" -v "$work:$work" empty \
    >"$work/container.log" 2>&1 &
  pids+=($!)
  await_deliveries
  victim=$(leader n0)
  printf '{"at":%s,"event":"fault","queue":0,"offset":0,"kind":"kill","target":"%s"}\n' "$(date +%s%6N)" "$victim" >"$work/faults"
  echo "docker kill of the leader: $(docker kill "raftmq-$victim")"
  await_deliveries
  kill -TERM "${pids[@]}"
  wait "${pids[@]}" || true # the verdict is the judge's

  for client in host container; do
    "$root/test/compat/target/pair" -check "$work/$client.jsonl" -faults "$work/faults" -report "$work/$client.json" ||
      fail "the Java client on the $client: $(cat "$work/$client.json")"
    echo "ok   $client: $(jq -c 'with_entries(select(.value | scalars))' "$work/$client.json")"
  done

  docker compose down
  docker compose up -d --wait
  for client in host container; do
    stored=$(raftmq topic consume $client --from first --until-end | cut -d' ' -f2- | sort -u | wc -l)
    ((stored >= $(count $client ack))) || fail "after down and up, topic $client has $stored of $(count $client ack) messages"
    echo "ok   after down and up, topic $client has $stored messages; $(count $client ack) were acknowledged"
  done
  docker compose down -v
}

rocketmq_image() {
  page=$root/docs/rocketmq.md
  follow "Reuse your compose files" 1
  mkdir rocketmq && cd rocketmq
  cat >compose.yaml <<END
services:
  namesrv: {image: "raftmq-rocketmq:$version", command: sh mqnamesrv, ports: ["9876:9876"]}
  broker:
    image: "raftmq-rocketmq:$version"
    command: sh mqbroker --enable-proxy
    environment: {NAMESRV_ADDR: "namesrv:9876"}
    ports: ["10911:10911", "8081:8081"]
END
  docker compose up -d --wait
  expect success docker compose exec broker sh mqadmin updatetopic -t orders -c DefaultCluster
  expect SEND_OK raftmq topic produce orders -m hello
  expect hello raftmq topic consume orders --from first --count 1
  expect 'remote IPv6 clients' docker compose logs broker
  sed -i 's/environment: {/&RAFTMQ_ADMIN_ALLOW: 127.0.0.1, /' compose.yaml
  docker compose up -d --wait
  expect 'docker exec' raftmq topic create payments
  docker compose down -v
}

testcontainers() {
  # Each of these settings spares an image that Testcontainers would pull.
  TESTCONTAINERS_RYUK_DISABLED=true TESTCONTAINERS_CHECKS_DISABLE=true TESTCONTAINERS_HOST_OVERRIDE=127.0.0.1 \
    TEST_IMAGE=raftmq:$version "${maven[@]}" -o "-Dtarget=$work/junit"
  expect 'Tests run: 1, Failures: 0, Errors: 0, Skipped: 0' cat "$work/junit/surefire-reports/example.ContainerTest.txt"
}

three_machines() {
  local n heading="Deploy containers on three machines"
  page=$root/deploy/README.md
  mkdir -p workstation && cd workstation
  follow "Write the files" 1
  for n in 0 1 2; do
    add_machine 10.0.0.1$n
    on 10.0.0.1$n "cp -rp nodes/n$n /etc/raftmq; cd ../dist; set -x; $(fill "$(block "$heading" 2)")"
  done
  follow "Create the cluster" 1
  follow "Create a user for an application" 1
  echo 'log { level = "debug" }' >>cluster.hcl
  raftmq config folders cluster.hcl
  on 10.0.0.10 "cp -rp nodes/n0/* /etc/raftmq/; set -x; $(block "$heading" 3)"
  expect 'log.level' on 10.0.0.10 'docker logs raftmq-broker'
  on 10.0.0.11 'docker kill raftmq-broker raftmq-namesrv'
  expect SEND_OK raftmq topic produce orders -m again
  expect hello raftmq topic consume orders --until-end
  for n in 0 1 2; do on 10.0.0.1$n 'docker rm -f raftmq-broker raftmq-namesrv >/dev/null'; done
}

boot host
ip link add lan up type bridge
ip address add 10.0.0.1/24 dev lan
iptables -P FORWARD ACCEPT 2>/dev/null || LD_LIBRARY_PATH=$ENGINE_LIBRARIES iptables -P FORWARD ACCEPT # for the machines on the bridge
echo "Docker $(docker version -f '{{.Server.Version}}'), $(docker compose version)"
page=$root/docs/install.md
follow "Run a container" 4
mkdir bin && docker cp "$(docker create raftmq):/raftmq" bin/ && clean
for part in $parts; do
  echo "== $part"
  cd "$work"
  XDG_CONFIG_HOME=$work/config-$part "$part" # for the contexts of raftmq
  clean
done
echo "PASS, without docker build and Ryuk, which need images from a registry"
