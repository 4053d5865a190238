#!/bin/sh
# Creates the directories and scripts of RocketMQ's image for a raftmq binary.
#
#   install.sh HOME BINARY   BINARY is an absolute path
set -eu
home=$1 binary=$2
mkdir -p "$home"
cd "$home"
mkdir store logs rocketmq rocketmq/bin rocketmq/conf rocketmq/libexec

# Compose files mount their files into the directory of one version.
for minor in 0 1 2 3 4 5; do
  for patch in 0 1 2 3 4; do ln -s rocketmq "rocketmq-5.$minor.$patch"; done
done
for version in 4.3.2 4.4.0 4.5.0 4.5.1 4.5.2 4.6.0 4.6.1 4.7.0 4.7.1 4.8.0; do ln -s rocketmq "rocketmq-$version"; done
for patch in 0 1 2 3 4 5 6 7 8; do ln -s rocketmq "rocketmq-4.9.$patch"; done

# "sh mqbroker" needs a script, and the binary needs that name.
cd rocketmq
for name in mqnamesrv mqbroker mqproxy mqadmin; do
  ln -s "$binary" "libexec/$name"
  printf '#!/bin/sh\nexec "$(dirname "$0")/../libexec/%s" "$@"\n' "$name" >"bin/$name"
done

cat >bin/docker-entrypoint.sh <<'END'
#!/bin/sh
case ${NODE_ROLE:-${1:-}} in
nameserver) script=mqnamesrv ;;
broker) script=mqbroker ;;
*) exec "$@" ;;
esac
[ $# = 0 ] || shift
exec "$(dirname "$0")/$script" "$@"
END
chmod 755 bin/*

printf '%s\n' brokerClusterName=DefaultCluster brokerName=broker-a fileReservedTime=48 >conf/broker.conf
echo '{"remotingListenPort": 8080}' >conf/rmq-proxy.json
