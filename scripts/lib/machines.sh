# Debian machines with systemd. The script that sources this runs in mount and network namespaces of its own, sets work and DEBIAN, and defines fail.

# connect makes the network of the machines, in which this one is 10.0.0.1.
connect() {
  ip link set lo up
  ip link add machines type bridge
  ip address add 10.0.0.1/24 dev machines
  ip link set machines up
}

# layer NAME LOWER: $work/NAME/root is LOWER, and what is changed there lies in $work/NAME/own/changed.
layer() {
  mkdir -p "$work/$1"/{root,own}
  [ "$2" != / ] || mount -t tmpfs tmpfs "$work/$1/own" # a layer may not lie in the one below
  mkdir "$work/$1/own"/{changed,work}
  mount -t overlay overlay -o "lowerdir=$2,upperdir=$work/$1/own/changed,workdir=$work/$1/own/work" "$work/$1/root"
}

# boot NODE ADDRESS PACKAGE… starts a machine over $DEBIAN, with the packages in /root.
boot() {
  local init= options=()
  layer "$1" "$DEBIAN"
  cp "${@:3}" "$work/$1/root/root"
  [ -d /run/systemd/system ] || options=(--keep-unit)
  (
    [ -d /run/systemd/system ] || own_cgroup "$1"
    exec systemd-nspawn --quiet --machine="$1" --directory="$work/$1/root" --network-bridge=machines --register=no "${options[@]}" --boot --console=pipe
  ) </dev/null >"$work/$1/console" 2>&1 &
  until init=$(pgrep --parent $! --exact systemd); do kill -0 $! || { cat "$work/$1/console"; fail "$1 does not start"; }; sleep 0.1; done
  echo "$init" >"$work/$1/init"
  nsenter --target "$init" --net ip address add "$2/24" dev host0
  nsenter --target "$init" --net ip link set host0 up
  for _ in $(seq 60); do
    case $(on "$1" systemctl is-system-running --wait 2>/dev/null) in running | degraded) return ;; esac
    sleep 1
  done
  fail "$1 does not come up: $(on "$1" systemctl list-jobs 2>&1)"
}

# own_cgroup NAME: without a systemd outside nobody else keeps the groups of two machines apart.
own_cgroup() {
  local hierarchy
  for hierarchy in /sys/fs/cgroup/systemd /sys/fs/cgroup/unified /sys/fs/cgroup; do
    [ -e "$hierarchy/cgroup.procs" ] || continue
    mkdir -p "$hierarchy/raftmq-$$-$1"
    echo "$BASHPID" >"$hierarchy/raftmq-$$-$1/cgroup.procs"
  done
}

# on NODE COMMAND… runs it there.
on() { nsenter --target "$(cat "$work/$1/init")" --mount --uts --ipc --net --pid --cgroup --root env -i -C /root HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive NAMESRV_ADDR=127.0.0.1:9876 "${@:2}"; }

# halt ends machines and client however the script ends.
halt() {
  kill $(jobs -p) 2>/dev/null || true
  wait
  find /sys/fs/cgroup -depth -type d -path "*/raftmq-$$-*" -exec rmdir {} + 2>/dev/null || true
}
