# Machines with Docker engines of their own. The script that sources this sets work, and runs in private network, mount
# and process namespaces, so an engine that is already running is never touched.

# find_docker_tools puts Docker and Compose into PATH. It unpacks Debian's engine and conda-forge's Compose into a cache
# if they are not installed, so it needs the network.
find_docker_tools() {
  local cache=${XDG_CACHE_HOME:-$HOME/.cache}/raftmq package
  if ! command -v dockerd >/dev/null; then
    if [ ! -d "$cache/docker" ]; then
      mkdir -p "$cache" "$work/debs"
      apt-get -qq update
      (cd "$work/debs" && apt-get -qq -o APT::Sandbox::User=root download docker.io containerd runc tini iptables libip4tc2 libip6tc2 \
        libnetfilter-conntrack3 libnfnetlink0)
      for package in "$work"/debs/*.deb; do dpkg-deb --extract "$package" "$work/debs/files"; done
      ln -s xtables-nft-multi "$work/debs/files/usr/sbin/iptables"
      mv "$work/debs/files" "$cache/docker"
    fi
    export PATH=$PATH:$cache/docker/usr/bin:$cache/docker/usr/sbin ENGINE_LIBRARIES=$cache/docker/usr/lib/$(uname -m)-linux-gnu
  fi
  export DOCKER_CONFIG=$work/docker-config DOCKER_HOST=unix:///run/docker.sock
  unset DOCKER_CONTEXT DOCKER_TLS_VERIFY
  docker compose version >/dev/null 2>&1 && return
  [ -d "$cache/docker-compose" ] || micromamba create -q -y -p "$cache/docker-compose" --override-channels -c conda-forge docker-compose
  mkdir -p "$DOCKER_CONFIG/cli-plugins"
  ln -s "$cache/docker-compose/bin/docker-compose" "$DOCKER_CONFIG/cli-plugins/"
}

# boot NAME [FLAG...] gives the current namespaces their own /run and /etc, and starts an engine with those flags.
boot() {
  mount -t tmpfs tmpfs /run
  mkdir /run/etc /run/etc-work
  mount -t overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/etc-work overlay /etc
  rm -rf /etc/docker /etc/raftmq /etc/resolv.conf /etc/hosts
  echo "127.0.0.1 localhost $(hostname)" >/etc/hosts
  touch /etc/resolv.conf
  ip link set lo up
  start_engine "$@"
}

# start_engine NAME [FLAG...] returns when the engine answers.
start_engine() {
  env ${ENGINE_LIBRARIES:+"LD_LIBRARY_PATH=$ENGINE_LIBRARIES" "XTABLES_LIBDIR=$ENGINE_LIBRARIES/xtables"} \
    dockerd --data-root "$work/engine-$1" --cgroup-parent raftmq-docker "${@:2}" >"$work/engine-$1.log" 2>&1 &
  local end=$((SECONDS + 90))
  until docker info >/dev/null 2>&1; do
    ((SECONDS < end)) || { tail "$work/engine-$1.log"; return 1; }
    sleep 1
  done
}

# restart_engine NAME restarts the engine that this shell has booted.
restart_engine() {
  local engine
  engine=$(cat /run/docker.pid)
  kill "$engine"
  wait "$engine"
  start_engine "$1"
}

declare -A machines # the process that holds the namespaces, by address

# add_machine ADDRESS makes a machine on the bridge "lan".
add_machine() {
  mkfifo "$work/up-$1"
  unshare --net --mount sh -c 'echo >"$0" && exec sleep infinity' "$work/up-$1" &
  machines[$1]=$!
  read -r <"$work/up-$1"
  ip link add "to-${1##*.}" up master lan type veth peer name eth0 netns "${machines[$1]}"
  on "$1" "$(declare -p work; declare -f boot start_engine); ip address add $1/24 dev eth0; ip link set eth0 up; boot $1 --bridge none --iptables=false"
}

# on ADDRESS SCRIPT runs a script on a machine.
on() { nsenter --target "${machines[$1]}" --net --mount --wd="$PWD" bash -euo pipefail -c "$2"; }
