#!/usr/bin/env bash
# Moves a running cluster of Apache RocketMQ to raftmq, with producers and consumers of the stock Java client at work, and checks that each group got every
# acknowledged message. Needs a JDK of 11 or newer, Maven and Maven Central.
#
#   migration.sh [option=value...]
#
# Options: version=4.9.7 (of RocketMQ: two masters, a name server and the clients)  port=21600 (21600 to 21799)  dir=(temporary)  raftmq=(built)
#   for=20 (seconds of work before, between and after the steps)  order=consumers (who moves first; or producers)
#
# Exit 1 if a message is missing.
set -euo pipefail

version=4.9.7 port=21600 dir= raftmq= for=20 order=consumers
for argument in "$@"; do
  case $argument in
  version=* | port=* | dir=* | raftmq=* | for=* | order=consumers | order=producers) printf -v "${argument%%=*}" %s "${argument#*=}" ;;
  *) sed -n '2,11s/^# \{0,1\}//p' "$0" >&2; exit 2 ;;
  esac
done
here=$(cd "$(dirname "$0")" && pwd)
if [ -z "$dir" ]; then dir=$(mktemp -d); fi
mkdir -p "$dir"
dir=$(cd "$dir" && pwd)
old=127.0.0.1:$port new=127.0.0.1:$((port + 100))

if [ -z "$raftmq" ]; then
  (cd "$here/.." && go build -o "$dir/bin/raftmq" ./cmd/raftmq)
  raftmq=$dir/bin/raftmq
fi
PATH=$(dirname "$raftmq"):$PATH
if [ ! -d "$dir/lib" ]; then
  mvn -q -B -f "$here/peers/rocketmq/pom.xml" "-Drocketmq.version=$version" -DwithoutProxy dependency:copy-dependencies "-DoutputDirectory=$dir/lib.part"
  mv "$dir/lib.part" "$dir/lib"
fi
javac -d "$dir/classes" -cp "$dir/lib/*" "$here/migration/Clients.java"

end() {
  local running
  running=$(jobs -p)
  [ -z "$running" ] || kill $running 2>/dev/null || true
  raftmq dev down --dir "$dir/new" >/dev/null 2>&1 || true
  wait
}
trap end EXIT
trap exit INT TERM

# server NAME CLASS SETTING... starts a process of RocketMQ, whose logs go below user.home.
server() {
  local home=$dir/$1 class=$2
  rm -rf "$home"
  mkdir -p "$home/conf"
  for log in namesrv broker; do echo '<configuration><root level="OFF"/></configuration>' >"$home/conf/logback_$log.xml"; done
  printf '%s\n' "${@:3}" >"$dir/$1.conf"
  ROCKETMQ_HOME=$home java -Xms128m -Xmx512m -XX:MaxDirectMemorySize=256m -XX:+UseSerialGC "-Duser.home=$home" -cp "$dir/lib/*" "$class" -c "$dir/$1.conf" >"$home/out" 2>&1 &
}

# client NAME ROLE SERVER starts a producer or a consumer; its pid goes into the array of that name.
declare -A pid
starts=0
client() {
  local name=$1
  starts=$((starts + 1))
  [ "$2" = consume ] || name=$1$starts # bodies begin with it
  NAMESRV_ADDR=$3 java -Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC "-Duser.home=$dir/home" -Drocketmq.client.logUseSlf4j=true \
    "-Dlogback.configurationFile=$dir/namesrv/conf/logback_namesrv.xml" -cp "$dir/classes:$dir/lib/*" \
    Clients "$2" orders "$dir/journal/$2-$1-$starts" "$name" >>"$dir/clients.out" 2>&1 &
  pid[$1]=$!
  if [ "$2" = produce ]; then
    until [ -s "$dir/journal/$2-$1-$starts" ]; do sleep 0.2; done
  else
    until raftmq mqadmin consumerConnection -n "$3" -g "$1" >/dev/null 2>&1; do sleep 0.2; done
  fi
}

# move NAME ROLE stops a client and starts it at the new cluster.
move() {
  kill "${pid[$1]}"
  wait "${pid[$1]}" || true
  [ "$2" = produce ] || sleep 3 # its last offsets are carried over within a second or two
  client "$1" "$2" "$new"
}

step() { printf '\n# %s\n' "$*"; }
show() { # a command with what it prints, paths without the directory
  printf '$ %s\n' "${*//$dir\//}"
  "$@" | sed "s#$dir/##g"
}

# below FIELD N waits until that number of what is left to do is below N.
left() { raftmq migrate --from "$old" --to "$new" --dry-run -o json | sed -n "s/^  \"$1\": \([0-9]*\).*/\1/p"; }
below() { until [ "$(left "$1")" -lt "$2" ]; do sleep 1; done; }

rm -rf "$dir/journal" "$dir/new" "$dir/clients.out" && mkdir -p "$dir/journal" "$dir/home"
server namesrv org.apache.rocketmq.namesrv.NamesrvStartup "listenPort=$port"
for i in 0 1; do
  name=broker-$(printf '%b' "\\x6$((i + 1))")
  server "$name" org.apache.rocketmq.broker.BrokerStartup brokerClusterName=DefaultCluster "brokerName=$name" brokerIP1=127.0.0.1 "namesrvAddr=$old" \
    "listenPort=$((port + 11 + 10 * i))" "storePathRootDir=$dir/$name/store" mappedFileSizeCommitLog=67108864 mappedFileSizeConsumeQueue=600000
done
until [ "$(raftmq mqadmin clusterList -n "$old" 2>/dev/null | grep -c broker-)" = 2 ]; do sleep 1; done
raftmq mqadmin updateTopic -n "$old" -c DefaultCluster -t orders -r 4 -w 4 >/dev/null
client billing consume "$old"
client audit consume "$old"
client shop produce "$old"
client web produce "$old"
sleep "$for"

step "The new cluster, and what is to be taken over"
show raftmq dev up --dir "$dir/new" --port-base $((port + 100)) | sed '/^$/,$d'
show raftmq migrate --from "$old" --to "$new" --dry-run

step "The mirror runs from here on"
printf '$ raftmq migrate --from %s --to %s\n' "$old" "$new"
raftmq migrate --from "$old" --to "$new" >"$dir/migrate.out" 2>"$dir/migrate.err" &
mirror=$!
sleep 3
below left 100 # there is always something under way

if [ "$order" = consumers ]; then first="billing:consume audit:consume" then="shop:produce web:produce"; else first="shop:produce web:produce" then="billing:consume audit:consume"; fi
for clients in "$first" "$then"; do
  step "Restarted with NAMESRV_ADDR=$new: $(echo "$clients" | sed 's/:[a-z]*//g')"
  for c in $clients; do move "${c%:*}" "${c#*:}"; done
  sleep "$for"
  show raftmq mqadmin consumerProgress -n "$new" -g billing | tail -3
done

step "Nobody sends to the old cluster any more; what it had delayed comes, too"
below delayed 1
below left 1
sleep 3
kill -INT $mirror
wait $mirror || echo "exit code $?"
cat "$dir/migrate.err" "$dir/migrate.out"

step "Every acknowledged message against what each group consumed"
kill "${pid[shop]}" "${pid[web]}"
wait "${pid[shop]}" "${pid[web]}" || true
sleep 25 # what failed the first time comes again after 10 s, what was delayed after 10 s
sort "$dir"/journal/produce-* >"$dir/acked"
failed=0
printf '%-8s  %8s  %8s  %8s  %8s\n' GROUP ACKED CONSUMED MISSING TWICE
for group in billing audit; do
  sort "$dir"/journal/consume-"$group"-* >"$dir/consumed"
  missing=$(sort -u "$dir/consumed" | comm -23 "$dir/acked" - | wc -l)
  printf '%-8s  %8d  %8d  %8d  %8d\n' "$group" "$(wc -l <"$dir/acked")" "$(sort -u "$dir/consumed" | wc -l)" "$missing" "$(uniq -d "$dir/consumed" | wc -l)"
  [ "$missing" = 0 ] || failed=1
done
exit $failed
