#!/usr/bin/env bash
# A real Kubernetes with several nodes on one Linux machine, from packages only. No image is pulled. Run as root.
#
#   cluster.sh install               install the packages (Debian 12; conda-forge with micromamba)
#   cluster.sh up                    start a control plane and NODES nodes in three zones
#   cluster.sh image FILE TAG        load a static program as raftmq:TAG, laid out like deploy/Dockerfile
#   cluster.sh import FILE           load an image archive
#   cluster.sh run COMMAND...        run kubectl, helm or a client where services, pods and their names are reachable
#   cluster.sh outside COMMAND...    run a client that reaches only the addresses of the nodes
#   cluster.sh link NODE up|down     plug or pull a node's cable
#   cluster.sh volume NAME           print the directory of a persistent volume
#   cluster.sh down                  end everything, and delete its data
#
# Every host has its own network, mount, PID, UTS and cgroup namespace. None has a link to the machine's network.
# Their cgroups lie below the caller's, whose limits stay in force. Nothing asks for a lower OOM score or a higher rlimit.
# Tested with cgroup v1 only.
set -euo pipefail
DIR=${KUBE_DIR:-${TMPDIR:-/tmp}/raftmq-kube} NAME=${KUBE_NAME:-kube} NODES=${NODES:-4}
TOOLS=${KUBE_TOOLS:-${XDG_CACHE_HOME:-$HOME/.cache}/raftmq/kubernetes-1.34.3} SELF=$(realpath "$0") NET=10.77.0
export PATH=$TOOLS/bin:$PATH KUBECONFIG=$DIR/kubeconfig

await() { for _ in $(seq 150); do "$@" >/dev/null 2>&1 && return; sleep 2; done; echo "timed out: $*; see $DIR/log" >&2; return 1; }
inside() { local p; p=$(cat "$DIR/$1.pid"); shift; nsenter -t "$p" -n -m -u --wd="$PWD" "$@"; }
daemon() { "$@" >"$DIR/log/$HOST-$1.log" 2>&1 & }
controllers() { echo cpu cpuacct cpuset memory devices freezer blkio pids systemd; }

install_packages() {
	[ ! -x "$TOOLS/bin/kubelet" ] || ! command -v containerd >/dev/null || return 0
	apt-get install -y --no-install-recommends iproute2 iptables conntrack containerd runc containernetworking-plugins busybox-static openssl
	micromamba create -y -p "$TOOLS" --override-channels -c conda-forge kubernetes-{server,node,client}==1.34.3 kubernetes-helm==4.2.0 etcd==3.4.16 coredns==1.8.4
}

# Host 0 is the control plane. Host N has the address $NET.1N and the pod network 10.244.N.0/24.
network() {
	ip netns add "$NAME-switch"
	ip -n "$NAME-switch" link add br0 up type bridge
	for i in $(seq 0 "$NODES"); do
		ip netns add "$NAME-$i"
		ip -n "$NAME-switch" link add "node$i" type veth peer name eth0 netns "$NAME-$i"
		ip -n "$NAME-switch" link set "node$i" master br0 up
		{
			printf '%s\n' "link set lo up" "link set eth0 up" "addr add $NET.1$i/24 dev eth0" "route add 10.96.0.0/16 dev eth0"
			for j in $(seq "$NODES"); do [ "$i" = "$j" ] || echo "route add 10.244.$j.0/24 via $NET.1$j"; done
		} | ip -n "$NAME-$i" -batch -
	done
	ip netns add "$NAME-outside"
	ip -n "$NAME-switch" link add outside type veth peer name eth0 netns "$NAME-outside"
	ip -n "$NAME-switch" link set outside master br0 up
	printf '%s\n' "link set lo up" "link set eth0 up" "addr add $NET.100/24 dev eth0" | ip -n "$NAME-outside" -batch -
}

credentials() {
	openssl req -x509 -newkey rsa:2048 -nodes -days 30 -subj /CN=kube -addext "subjectAltName=IP:$NET.10,IP:10.96.0.1" -keyout "$DIR/key.pem" -out "$DIR/cert.pem" 2>/dev/null
	local token; token=$(openssl rand -hex 16)
	echo "$token,admin,admin,system:masters" >"$DIR/tokens.csv"
	(umask 077; cat >"$KUBECONFIG") <<-E
	{"apiVersion": "v1", "kind": "Config", "current-context": "k", "contexts": [{"name": "k", "context": {"cluster": "k", "user": "k"}}],
	 "clusters": [{"name": "k", "cluster": {"server": "https://$NET.10:6443", "certificate-authority": "$DIR/cert.pem"}}],
	 "users": [{"name": "k", "user": {"token": "$token"}}]}
	E
}

boot() {
	for c in $(controllers); do
		local parent; parent=/sys/fs/cgroup/$c$(awk -F: -v c="$c" '$2 == c || $2 == "name=" c {print $3}' /proc/self/cgroup)
		mkdir "$parent/$NAME-$1"
		echo "$parent/$NAME-$1" >>"$DIR/cgroups"
		if [ "$c" = cpuset ]; then for f in cpus mems; do cat "$parent/cpuset.$f" >"$parent/$NAME-$1/cpuset.$f"; done; fi
		echo $$ >"$parent/$NAME-$1/cgroup.procs"
	done
	echo $$ >"$DIR/$1.pid"
	exec ip netns exec "$NAME-$1" unshare --mount --uts --ipc --cgroup --pid --fork --kill-child "$SELF" _host "$1"
}

host() {
	HOST=node$1
	hostname "$HOST"
	mount -t tmpfs run /run
	echo "nameserver $NET.10" >/run/resolv.conf
	echo "search svc.cluster.local cluster.local" >>/run/resolv.conf
	echo "options ndots:5" >>/run/resolv.conf
	printf '127.0.0.1 localhost\n%s %s\n' "$NET.1$1" "$HOST" >/run/hosts
	for f in resolv.conf hosts; do mount --bind /run/$f /etc/$f; done
	sysctl -qw net.ipv4.ip_forward=1
	if [ "$1" = 0 ]; then control_plane; else node "$1"; fi
	await test -e "$DIR/api-ready"
	daemon kube-proxy --kubeconfig "$KUBECONFIG" --cluster-cidr 10.244.0.0/16 --conntrack-max-per-core 0 --oom-score-adj 0 --bind-address "$NET.1$1"
	wait
}

control_plane() {
	daemon etcd --data-dir /run/etcd --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379
	daemon kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $NET.10 --service-cluster-ip-range 10.96.0.0/16 \
		--tls-cert-file "$DIR/cert.pem" --tls-private-key-file "$DIR/key.pem" --token-auth-file "$DIR/tokens.csv" --authorization-mode RBAC \
		--service-account-key-file "$DIR/key.pem" --service-account-signing-key-file "$DIR/key.pem" --service-account-issuer https://kubernetes.default.svc \
		--kubelet-preferred-address-types InternalIP --feature-gates PodTopologyLabelsAdmission=true # the default from 1.35 on
	await kubectl get --raw /readyz
	touch "$DIR/api-ready"
	daemon kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 --root-ca-file "$DIR/cert.pem" --service-account-private-key-file "$DIR/key.pem"
	daemon kube-scheduler --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0
	cat >"$DIR/Corefile" <<-E
	.:53 {
	  kubernetes cluster.local {
	    kubeconfig $KUBECONFIG k
	    ttl ${DNS_TTL:-30}
	  }
	  cache 30
	}
	E
	daemon coredns -conf "$DIR/Corefile"
}

node() {
	local home=$DIR/$HOST
	mkdir -p "$home"/{lib,log,cni}
	mount -t proc proc /proc
	mount --bind "$home/lib" /var/lib
	mount --bind "$home/log" /var/log
	mount -t tmpfs cgroups /sys/fs/cgroup
	for c in $(controllers); do mkdir /sys/fs/cgroup/"$c"; mount -t cgroup -o "${c/systemd/none,name=systemd}" cgroup /sys/fs/cgroup/"$c"; done
	# The kubelet would change these settings for the whole machine. It gets private copies.
	for f in vm/overcommit_memory vm/panic_on_oom kernel/panic kernel/panic_on_oops kernel/keys/root_maxkeys kernel/keys/root_maxbytes; do
		cat /proc/sys/$f >"/run/${f##*/}"
		mount --bind "/run/${f##*/}" /proc/sys/$f
	done
	mount --make-rshared /
	cat >"$home/cni/pods.conflist" <<-E
	{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isDefaultGateway": true, "hairpinMode": true,
	 "ipam": {"type": "host-local", "subnet": "10.244.$1.0/24"}}]}
	E
	cat >"$home/containerd.toml" <<-E
	version = 2
	disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
	[grpc]
	address = "$home/containerd.sock"
	[plugins."io.containerd.grpc.v1.cri"]
	sandbox_image = "docker.io/library/busybox:local"
	restrict_oom_score_adj = true
	disable_apparmor = true
	cni = {bin_dir = "/usr/lib/cni", conf_dir = "$home/cni"}
	E
	cat >"$home/kubelet.yaml" <<-E
	apiVersion: kubelet.config.k8s.io/v1beta1
	kind: KubeletConfiguration
	containerRuntimeEndpoint: unix://$home/containerd.sock
	authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
	authorization: {mode: AlwaysAllow}
	clusterDNS: [$NET.10]
	clusterDomain: cluster.local
	resolvConf: ""
	oomScoreAdj: 0
	maxOpenFiles: $(ulimit -Hn)
	failSwapOn: false
	imageGCHighThresholdPercent: 100
	evictionHard: {memory.available: 1Mi}
	volumePluginDir: /var/lib/volume-plugins
	E
	daemon containerd -c "$home/containerd.toml"
	await test -e "$DIR/api-ready" -a -S "$home/containerd.sock"
	daemon kubelet --config "$home/kubelet.yaml" --kubeconfig "$KUBECONFIG" --node-ip "$NET.1$1" --node-labels "topology.kubernetes.io/zone=zone$((($1 - 1) % 3 + 1))"
}

# load ROOT NAME CONFIG makes an image of one layer, and gives it to every node.
load() {
	local work; work=$(mktemp -d "$DIR/image.XXXX")
	tar -C "$1" --numeric-owner -cf "$work/layer.tar" .
	printf '{"architecture": "%s", "os": "linux", "config": %s, "rootfs": {"type": "layers", "diff_ids": ["sha256:%s"]}}' \
		"$(dpkg --print-architecture)" "$3" "$(sha256sum <"$work/layer.tar" | cut -c1-64)" >"$work/config.json"
	printf '[{"Config": "config.json", "RepoTags": ["%s"], "Layers": ["layer.tar"]}]' "$2" >"$work/manifest.json"
	for socket in "$DIR"/node*/containerd.sock; do tar -C "$work" -c manifest.json config.json layer.tar | ctr -a "$socket" -n k8s.io images import - >/dev/null; done
	rm -r "$work" "$1"
}

# A default storage class with 16 local volumes on each node. A volume is used once, so a new claim gets an empty one.
volumes() {
	echo '{"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer",
	 "allowVolumeExpansion": true,
	 "metadata": {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}}'
	for i in $(seq "$NODES"); do for v in $(seq 16); do
		mkdir -p "$DIR/node$i/lib/volumes/$v"
		cat <<-E
		{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "node$i-$v"}, "spec": {"storageClassName": "local", "capacity": {"storage": "100Gi"},
		 "accessModes": ["ReadWriteOnce"], "local": {"path": "/var/lib/volumes/$v"},
		 "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": ["node$i"]}]}]}}}}
		E
	done; done
}

up() {
	[ -d /sys/fs/cgroup/memory ] || { echo "this script needs cgroup v1" >&2; exit 2; }
	mkdir "$DIR" "$DIR/log"
	network
	credentials
	for i in $(seq 0 "$NODES"); do setsid -f "$SELF" _boot "$i" </dev/null >"$DIR/log/node$i.log" 2>&1; done
	await test -e "$DIR/api-ready"
	for i in $(seq "$NODES"); do await inside 0 kubectl wait --for condition=Ready "node/node$i"; done
	install -D "$(command -v busybox)" "$DIR/root/bin/busybox"
	for applet in sh sleep cat ls wget nslookup; do ln -s busybox "$DIR/root/bin/$applet"; done
	load "$DIR/root" busybox:local '{"Entrypoint": ["/bin/sleep", "1000000"], "User": "65535:65535"}'
	volumes | inside 0 kubectl create --validate=false -f - >/dev/null
	await inside 0 kubectl get serviceaccount default
	inside 0 kubectl get nodes
}

down() {
	[ -d "$DIR/log" ] || return 0
	for f in "$DIR"/*.pid; do if grep -qs _host "/proc/$(cat "$f")/cmdline"; then kill -9 "$(cat "$f")"; fi; done
	if [ -e "$DIR/cgroups" ]; then while read -r c; do [ ! -d "$c" ] || await find "$c" -depth -type d -exec rmdir {} +; done <"$DIR/cgroups"; fi
	for i in switch outside $(seq 0 "$NODES"); do ip netns del "$NAME-$i" || true; done
	rm -rf --one-file-system "$DIR"
}

case ${1:-} in
install) install_packages ;;
up | down) "$1" ;;
image)
	install -D "$2" "$DIR/root/raftmq"
	install -d -o 10911 -g 10911 "$DIR/root/data"
	load "$DIR/root" "raftmq:$3" '{"Entrypoint": ["/raftmq"], "User": "10911:10911", "Env": ["RAFTMQ_DATA_DIR=/data", "RAFTMQ_HEALTH_DIR=/dev/shm/raftmq"],
	 "Volumes": {"/data": {}}}'
	;;
run) shift; exec nsenter -t "$(cat "$DIR/0.pid")" -n -m -u --wd="$PWD" "$@" ;;
import) for socket in "$DIR"/node*/containerd.sock; do ctr -a "$socket" -n k8s.io images import "$2" >/dev/null; done ;;
outside) shift; exec ip netns exec "$NAME-outside" "$@" ;;
link) ip -n "$NAME-switch" link set "$2" "$3" ;;
volume) echo "$DIR/${2%-*}/lib/volumes/${2#*-}" ;;
_boot) boot "$2" ;;
_host) host "$2" ;;
*) sed -n '2,16s/^# \?//p' "$0"; exit 2 ;;
esac
