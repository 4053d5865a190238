#!/usr/bin/env bash
# Runs docs/migration.md from its text. It begins with a master and a slave of RocketMQ 4.9 under Java applications, and ends on three Debian machines with
# systemd, data on /data, and TLS and logins enforced. Then it kills the leader, and fails if an acknowledged message is missing.
#
# It needs Linux, root, mmdebstrap, systemd-nspawn, ip, a JDK and Maven. Everything runs in namespaces of its own, where nsenter stands in for ssh and scp.
#
#   DEB=FILE, DEBIAN=DIRECTORY, LIB=DIRECTORY   the package, a Debian from mmdebstrap, and RocketMQ's jars, if they exist already
#   RECORD=1                                    also write the output of the "console" blocks into the page
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
page=$root/docs/migration.md old=10.0.0.1:9876 new='10.0.0.10:9876;10.0.0.11:9876;10.0.0.12:9876'
fail() { echo "FAILED: $*; the logs are in $work" >&2; exit 1; }
step() { printf '\n=== %s  [%ss]\n' "$*" "$SECONDS"; }

if [ $# = 0 ]; then # fetch what needs a network
  work=$(mktemp -d)
  [ -n "${DEB-}" ] || go run -C "$root/deploy/pack" . -arch "$(go env GOARCH)" -desktop '' -out "$work/dist"
  [ -n "${DEBIAN-}" ] || mmdebstrap --quiet --variant=minbase --include=systemd,systemd-sysv,dbus bookworm "$work/debian"
  [ -n "${LIB-}" ] ||
    mvn -q -B -f "$root/scripts/peers/rocketmq/pom.xml" -Drocketmq.version=4.9.7 -DwithoutProxy dependency:copy-dependencies "-DoutputDirectory=$work/lib"
  DEB=${DEB:-$(echo "$work"/dist/*.deb)} DEBIAN=${DEBIAN:-$work/debian} LIB=${LIB:-$work/lib} unshare --net --mount --propagation private "$0" "$work"
  rm -rf "$work"
  exit
fi
work=$1
. "$root/scripts/lib/machines.sh"
. "$root/scripts/lib/page.sh"

# The page's commands, in which root@10.0.0.1N is the machine nN.
ssh() { on "n${1: -1}" "${@:2}"; }
scp() {
  local target=${*: -1}
  tar -c -C "$(dirname "$2")" . | ssh "${target%:*}" tar -x --no-same-owner --no-overwrite-dir -C "${target#*:}"
}
run_filled() { bash "${1/x/v}" pipefail -c "$2"; }
export -f on ssh scp
export work XDG_CONFIG_HOME=$work/config PATH=$work/package/usr/bin:$PATH
unset NAMESRV_ADDR ROCKETMQ_ACCESS_KEY ROCKETMQ_SECRET_KEY

# await COMMAND… repeats it for at most five minutes.
await() {
  local end=$((SECONDS + 300))
  until "$@" >"$work/last-attempt" 2>&1; do
    [ $SECONDS -lt $end ] || fail "$*: $(tail -n 20 "$work/last-attempt")"
    sleep 2
  done
}
says() { { "${@:2}" 2>&1 || true; } | grep -- "$1"; }
lacks() { local said && said=$("${@:2}") && ! grep -- "$1" <<<"$said"; }

# jvm NAME ARGUMENT… starts a Java process, whose files are in $work/NAME.
declare -A pid
jvm() {
  local home=$work/$1 log
  mkdir -p "$home/conf"
  for log in namesrv broker; do echo '<configuration><root level="OFF"/></configuration>' >"$home/conf/logback_$log.xml"; done
  ROCKETMQ_HOME=$home java -Xmx512m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC "-Duser.home=$home" -Drocketmq.client.logUseSlf4j=true \
    "-Dlogback.configurationFile=$home/conf/logback_namesrv.xml" -cp "$work/classes:$LIB/*" "${@:2}" >>"$home/out" 2>&1 &
  pid[$1]=$!
}
stop() { kill "-${2:-TERM}" "${pid[$1]}" && { wait "${pid[$1]}" || true; }; } 2>/dev/null

# shop and billing, with PHASE NAMESERVERS OPTION…, start the producer and the consumer, and wait until they work.
shop() { NAMESRV_ADDR=$2 jvm shop "${@:3}" Clients produce orders "$work/sent-$1" "shop-$1" && await has 200 "$work/sent-$1"; }
billing() { NAMESRV_ADDR=$2 jvm billing "${@:3}" Clients consume orders "$work/consumed-$1" billing && await has 200 "$work/consumed-$1"; }
has() { [ "$(wc -l <"$2")" -ge "$1" ]; }
failed_sends() { grep '^shop-' "$work/shop/out" || true; }
missing() { comm -23 <(sort "$work"/sent-*) <(sort -u "$work"/consumed-*) | wc -l; }

trap halt EXIT
trap 'exit 1' INT TERM
connect
ip address add 10.0.0.2/24 dev machines
dpkg-deb -x "$DEB" "$work/package"
javac -nowarn -d "$work/classes" -cp "$LIB/*" "$root/scripts/migration/Clients.java"
mkdir "$work/workstation" && cd "$work/workstation"

step "Three machines with the package and a volume"
for n in 0 1 2; do
  boot "n$n" "10.0.0.1$n" "$DEB"
  on "n$n" sh -c 'dpkg -i ./*.deb >/dev/null && mkdir /data && mount -t tmpfs -o mode=755,size=100g volume /data'
done

step "RocketMQ, with a producer and a consumer"
block 'Write the cluster file' 1 >broker-a.conf
{ sed 's/^brokerIP1=.*/brokerIP1=10.0.0.2/' broker-a.conf && printf '%s\n' brokerId=1 brokerRole=SLAVE listenPort=10921; } >broker-a-s.conf
jvm namesrv org.apache.rocketmq.namesrv.NamesrvStartup
await says 'boot success' cat "$work/namesrv/out"
for broker in broker-a broker-a-s; do
  { sed "s|=/data|=$work/$broker|" $broker.conf && echo mappedFileSizeCommitLog=67108864; } >"$work/$broker.conf"
  jvm $broker org.apache.rocketmq.broker.BrokerStartup -c "$work/$broker.conf"
  await says 'boot success' cat "$work/$broker/out"
done
await raftmq mqadmin updateTopic -n $old -c DefaultCluster -t orders -r 4 -w 4
shop old $old
billing old $old

step "The new cluster"
follow 'Write the cluster file' 2
follow 'Start the new cluster' 1
on n0 test -d /data/raftmq/n0/broker-a || fail "the data is not on the volume"
follow 'See what would differ' 1

step "The applications move"
bash -c "exec $(block 'Start the copy' 1)" >"$work/copy" 2>&1 &
copy=$!
await says 'left [0-9][0-9]\?,' cat "$work/copy"
says 'still needed' raftmq migrate --from $old --context cluster --finish || fail "the migration was finished under its clients"
stop billing && sleep 3 && billing plain "$new"
stop shop && shop plain "$new"
await says 'left 0, came to the old cluster 0, delayed there 0' tail -n 1 "$work/copy"
follow 'Finish the migration' 1
wait $copy || fail "the copy ended with $(tail -n 3 "$work/copy")"
lacks raftmq_migrate raftmq group list || fail "progress groups are left"
for server in broker-a broker-a-s namesrv; do stop $server KILL; done

step "The applications are secured"
processes() { for n in 0 1 2; do on "n$n" sh -c 'pidof raftmq'; done; }
before=$(processes)
follow 'Secure the applications' 1
follow 'Secure the applications' 2
grep -q 'without TLS' "$work/transcript" || fail "the clients without TLS are not listed"
for application in billing shop; do
  stop $application
  ROCKETMQ_ACCESS_KEY=shop ROCKETMQ_SECRET_KEY=$(cat shop.password) $application secure "$new" -Dtls.enable=true
done
await lacks 10.0.0.1 raftmq acl check --since 1m
follow 'Secure the applications' 3
[ "$(processes)" = "$before" ] || fail "a process was restarted"
! raftmq topic produce orders -m plain -n "$new" --timeout 3s || fail "plain text is accepted"
RAFTMQ_TLS_CA=tls/ca.pem says 'no access key' raftmq topic produce orders -m anonymous -n "$new" || fail "no login is needed"
await says 'client=10.0.0.1:' on n0 journalctl -u raftmq-namesrv -p warning
lacks INFO on n0 journalctl -u raftmq-broker -p warning || fail "the journal has wrong priorities"
on n0 sh -c 'echo broken >>/etc/raftmq/cluster.hcl'
for unit in raftmq-namesrv raftmq-broker; do ! on n0 systemctl reload $unit || fail "$unit reloads a broken file"; done
scp -rp nodes/n0/* root@10.0.0.10:/etc/raftmq/

step "The leader is killed"
leader=$(raftmq cluster status | grep -w leader | grep -owm1 'n[012]' | sed -n 1p)
on "$leader" systemctl kill --signal KILL raftmq-broker
await has $(($(wc -l <"$work/sent-secure") + 500)) "$work/sent-secure"
await raftmq cluster status
stop shop
await says '^0$' missing
failed_sends
echo "acknowledged $(cat "$work"/sent-* | wc -l), failed sends $(failed_sends | wc -l), missing $(missing), duplicates $(sort "$work"/consumed-* | uniq -d | wc -l)"
stop billing

step "A node starts from YAML, with data in another place"
raftmq config init yaml/cluster.yaml --hosts 10.0.0.10 --folders --data-dir /usr/local/mq/data >/dev/null
on n0 sh -c 'systemctl stop raftmq-broker && rm -r /etc/raftmq/*'
scp -rp yaml/nodes/n0/* root@10.0.0.10:/etc/raftmq/
on n0 systemctl restart raftmq-namesrv raftmq-broker
raftmq cluster init -c yaml/cluster.yaml
on n0 test -d /usr/local/mq/data/n0/RaftNode00 || fail "the data is not in data_dir"
on n0 sh -c 'rm /run/raftmq-broker/reload.sock && systemctl reload raftmq-broker' # as for a process of an earlier release
await says 'configuration reloaded' on n0 journalctl -u raftmq-broker --lines 5
