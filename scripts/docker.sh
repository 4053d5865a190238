#!/usr/bin/env bash
# Runs the manual's Docker commands from its text, both image archives, both Compose files and the Testcontainers class,
# on Docker engines of its own. It needs root, ip, curl, jq, Python, Java and Maven. Without Docker and Compose in PATH,
# it also needs Debian 12 and micromamba.
#
#   docker.sh [DIRECTORY [PART...]]   DIRECTORY has the image archives of "make packages"; the parts are listed in $parts
#
# The engines have no network, so they pull nothing. This machine's Go stands in for the image golang, and its module
# cache for the module proxy. Testcontainers runs without Ryuk.
set -euo pipefail
[ "$(id -u)" = 0 ] || { echo "NOT TRIED: it needs root"; exit; }
root=$(cd "$(dirname "$0")/.." && pwd) java=5.5.1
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
  go mod download -C "$root"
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

fill() { echo "${1//VERSION/$version}"; }
run_filled() { bash "$1" pipefail -c "$(fill "$2")"; }
clean() { docker ps -aq | xargs -r docker rm -fv && docker volume ls -q | xargs -r docker volume rm; } >/dev/null
health() { docker inspect -f '{{.State.Health.Status}}' "$1"; }
status() { curl -s -o /dev/null -w '%{http_code}' "$@"; }

# prepare_builds provides what "docker build" needs: a clone, the image golang and a module proxy.
prepare_builds() {
  local program file
  mkdir clone
  git -C "$root" ls-files -z | tar -cC "$root" --null -T - | tar -xC clone

  mkdir -p golang/tmp
  for program in /bin/sh /bin/mkdir; do
    for file in $program $(ldd $program | grep -o '/[^ ]*'); do install -D "$file" "golang$file"; done
  done
  ln -s "$(go env GOROOT)" golang/go
  tar -chC golang --exclude testdata --exclude ./go/test . |
    docker import -c 'ENV PATH=/bin:/go/bin HOME=/root GOTOOLCHAIN=auto' - "$(grep -om1 'golang:[^ ]*' clone/deploy/Dockerfile)"

  python3 -m http.server -b 10.0.0.1 -d "$(go env GOMODCACHE)/cache/download" 8000 >modules.log 2>&1 &
  export GOPROXY=http://10.0.0.1:8000
  expect 200 status "$GOPROXY"
}

single_node() {
  page=$root/docs/tutorial.md
  cd clone
  follow "Run a container" 1
  expect ^healthy health raftmq
  expect RAFTMQ_ADMIN_LISTEN docker logs raftmq
  expect SEND_OK raftmq topic produce TopicTest -m hello
  expect 'docker exec CONTAINER raftmq' raftmq topic create orders
  follow "Run a container" 2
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
  cd clone/examples/compose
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
  page=$root/docs/tutorial.md
  cd clone && cp ../bin/raftmq .
  ./raftmq dev up --nodes 3 --timeout 2m
  docker rmi --no-prune raftmq # Compose builds it
  follow "Three nodes with Docker" 1
  cd examples/compose-cluster
  restart_engine host
  expect ^healthy sh -c 'docker compose exec n0 raftmq cluster status -c /etc/raftmq && echo healthy'
  expect SEND_OK raftmq topic produce TopicTest -m hello
  docker compose exec n1 raftmq bench produce --messages 100 --warmup 0s
  for port in 8082 8083 8084; do
    expect 'admin port' raftmq cluster status --admin "127.0.0.1:$port"
    ! grep 'is down' "$work/out" || fail "on the host, a healthy node counts as down"
  done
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

# copy_files N follows the guide's copy for node N. Its ssh and scp reach that node's machine.
copy_files() (
  machine=10.0.0.1$1
  ssh() { on "$machine" "${*:2}"; }
  scp() { on "$machine" "cp $(sed -E "s|root@[0-9.]+:$|$work/home|; s|root@[0-9.]+:||" <<<"$*")"; }
  eval "$(fill "$(block "Deploy containers on three machines" 1)" | sed "s|nodes/n0|nodes/n$1|")"
)

# operate N SCRIPT runs a script on the machine of node N, with the guide's functions.
operate() {
  local functions
  functions=$(fill "$(block "Operate and recover containers" 1)")
  on "10.0.0.1$1" "${functions/--rm/--rm -v $work/restore:$work/restore}; $2"
}

# recovery HEADING FUNCTION prints the commands of a section of the recovery page, translated by the guide's table.
recovery() {
  page=$work/recovery.md block "$1" 1 | sed -nE "s/^\\$ //; s|/restore|$work/restore|
    s/^systemctl/docker/p; s/^chown -R raftmq/chown -R 10911:10911/p; s/^(sudo -u raftmq )?raftmq/$2/p"
}

# wipe N stops node N and empties its disk.
wipe() { operate "$1" 'docker stop -t 0 raftmq-broker; rm -r "$(docker volume inspect -f "{{.Mountpoint}}" raftmq)"/n?'; }

recovered() {
  expect ^healthy operate 0 "$(recovery Recovery running) && echo healthy"
  expect hello raftmq topic consume orders --until-end
}

three_machines() {
  local n heading="Deploy containers on three machines"
  page=$root/deploy/README.md
  mkdir workstation home restore && cd workstation && ln -s ../dist .
  follow "Write the files" 1
  for n in 0 1 2; do
    add_machine 10.0.0.1$n
    copy_files $n
    on 10.0.0.1$n "cd ../home; set -x; $(fill "$(block "$heading" 2)")"
  done
  follow "Create the cluster" 1
  follow "Create a user for an application" 1

  echo 'log { level = "debug" }' >>cluster.hcl
  raftmq config folders cluster.hcl
  copy_files 0
  expect 'changed: log.level' on 10.0.0.10 "$(block "$heading" 3)"
  expect 'no setting has changed' on 10.0.0.10 "$(block "$heading" 3)"

  operate_containers
  recover_containers
  for n in 0 1 2; do on 10.0.0.1$n 'docker rm -f raftmq-broker raftmq-namesrv >/dev/null'; done
}

# operate_containers runs the commands of the operations page in a node's container.
operate_containers() {
  local command
  expect 'file system +/data' operate 0 'running doctor --all -c /etc/raftmq'
  expect '^0 wrong' operate 0 'running doctor -c /etc/raftmq'
  expect ': ok' operate 0 'running config validate /etc/raftmq'
  expect '"/data"' operate 0 'running config show /etc/raftmq'
  expect hello operate 0 'running topic consume orders --group billing --from first --count 1 -c /etc/raftmq'
  sed -nE 's/transfer-leader/& --group RaftNode00/; s/^(\$ )?raftmq ((node|group|raft) )/\2/p' "$root/docs/operations.md" | while read -r command; do
    operate 0 "set -x; running $command -c /etc/raftmq" </dev/null
  done
}

# recover_containers follows the procedures of the recovery page that need no bucket and no further machine.
recover_containers() {
  local n
  sed 's/^ *//' "$root/docs/recovery.md" >"$work/recovery.md" # its lists indent their blocks

  wipe 1
  expect SEND_OK raftmq topic produce orders -m again
  operate 1 "$(recovery "Replace a failed disk" running)"
  recovered

  operate 1 'docker stop -t 0 raftmq-broker; rm "$(docker volume inspect -f "{{.Mountpoint}}" raftmq)/n1/RaftNode01/stable.db"; docker start raftmq-broker'
  expect 'is a voting member of RaftNode01' operate 1 "$(recovery "Repair a damaged member" running)"
  recovered

  for n in 1 2; do wipe $n; done
  operate 0 "$(recovery "Recover after losing a majority" stopped)" <<<yes
  for n in 1 2; do operate $n 'docker start raftmq-broker'; done
  recovered

  for n in 0 1 2; do raftmq backup create "$work/restore/$n.tar" --group RaftNode0$n; done
  for n in 0 1 2; do wipe $n; done
  operate 0 "$(recovery "Restore the cluster from backup files" stopped)"
  for n in 0 1 2; do operate $n 'docker start raftmq-broker'; done
  recovered
}

boot host
ip link add lan up type bridge
ip address add 10.0.0.1/24 dev lan
iptables -P FORWARD ACCEPT 2>/dev/null || LD_LIBRARY_PATH=$ENGINE_LIBRARIES iptables -P FORWARD ACCEPT # for the machines on the bridge
echo "Docker $(docker version -f '{{.Server.Version}}'), $(docker compose version)"
page=$root/docs/tutorial.md
follow "Get the image without Docker Hub" 1
mkdir bin && docker cp "$(docker create raftmq):/raftmq" bin/ && clean
[[ ! $parts =~ single_node|compose ]] || prepare_builds
for part in $parts; do
  echo "== $part"
  cd "$work"
  XDG_CONFIG_HOME=$work/config-$part "$part" # for the contexts of raftmq
  clean
done
echo "PASS, with a stand-in for the image golang, and without Ryuk"
