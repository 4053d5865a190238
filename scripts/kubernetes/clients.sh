# The clients of scripts/kubernetes.sh, and what their ledgers say. The file "clients" lists those that run.

# start_clients run|outside NAMESERVER ENDPOINT: a client whose start fails is started again, as Kubernetes would do.
start_clients() {
  local client address=$2 options=() password=() begun
  begun=$(now)
  if k get secret shop >/dev/null 2>&1; then
    password=("SHOP_PASSWORD=$(k get secret shop -o 'jsonpath={.data.SHOP_PASSWORD}' | base64 -d)")
    options=(-Dtls.enable=true -Dtls.test.mode.enable=false -Dtls.client.authServer=true "-Dtls.client.trustCertPath=$PWD/tls/ca.pem")
  fi
  for client in Remoting Grpc; do
    in_background clients "$cluster" "$1" env "${password[@]}" bash -c 'until "$@"; do sleep 2; done' client \
      java -Xmx256m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC \
      "-Duser.home=$work" "${options[@]}" -cp "$work/classes:${libraries[$client]}/*" $client "$address" "$work/ledger/$client" >>"$work/$client.log" 2>&1
    echo $client >>"$work/clients"
    address=$3
  done
  if [ "$1" = run ] && [ ${#password[@]} = 1 ]; then start_sidecar "${password[0]}"; fi
  await has_sent_since "$begun"
}

# start_sidecar SHOP_PASSWORD=VALUE runs the Go client in a pod with the sidecar of docs/grpc.md, on the machine that is never cut off.
start_sidecar() {
  k create configmap raftmq-ca -n default --from-file tls/ca.pem
  k create -n default -f - <<E
apiVersion: v1
kind: Pod
metadata: {name: shop}
spec:
  nodeName: node1
  containers:
    - {name: shop, image: "raftmq:ledger", env: [{name: SHOP_PASSWORD, value: "${1#*=}"}, {name: rocketmq.client.logRoot, value: /data}]}
$(page=$root/docs/grpc.md block 'As a sidecar' 1 | sed -e "s|REGISTRY/raftmq:VERSION|raftmq:$(basename "$(chart)" .tgz | cut -d- -f2-)|" -e 's/^/  /')
E
  await says ' sent ' k logs -n default shop -c shop
  in_background clients "$cluster" run kubectl logs -f shop -c shop >>"$work/ledger/Sidecar" 2>&1
  echo Sidecar >>"$work/clients"
}

stop_clients() {
  [ -e "$work/clients" ] || return 0
  k delete -n default pod/shop configmap/raftmq-ca --ignore-not-found --grace-period 5 --timeout 1m || true # Kubernetes may have failed
  stop_background clients
  rm "$work/clients"
}

has_sent_since() {
  local client
  for client in $(<"$work/clients"); do awk -v t="$1" '$2 == "sent" && $1 > t { n++ } END { exit n < 24 }' "$work/ledger/$client" || return 1; done
}

sent_between() { awk -v from="$1" -v to="$2" '$2 == "sent" && $1 > from && $1 <= to { print $3 }' "$work"/ledger/* | sort -u; }

# acknowledged TIME leaves out the file "unsaved", which has the messages between a backup and the loss of all volumes.
acknowledged() { touch "$work/unsaved"; comm -23 <(sent_between 0 "$1") <(sort -u "$work/unsaved"); }

# has_consumed TIME: each consumer group has got every message that any producer had sent by then.
has_consumed() {
  local client
  for client in $(<"$work/clients"); do
    if comm -23 <(acknowledged "$1") <(awk '$2 == "got" { print $3 }' "$work/ledger/$client" | sort -u) | grep .; then return 1; fi
  done
}

# is_stored TIME: so has a new reader of the whole topic.
is_stored() {
  ! comm -23 <(acknowledged "$1") <(raftmq_in_pod topic consume orders --until-end -o raw | sort -u) | grep .
}

# measured NAME COMMAND...: runs a step under the clients, checks that nothing is lost, and adds its rows to the table.
measured() {
  local name=$1 begun ended client
  begun=$(now)
  "${@:2}"
  settled
  await has_sent_since "$(now)"
  ended=$(now)
  await has_consumed "$ended"
  for client in $(<"$work/clients"); do
    awk -v name="$name" -v client=$client -v from="$begun" -v to="$ended" 'BEGIN { last = from } $1 < from || $1 > to { next }
      $2 == "failed" { failed++ } $2 == "sent" { sent++; if ($1 - last > pause) pause = $1 - last; last = $1 }
      END { printf "%-18s %-9s %7d %6d %6d %9.1f\n", name, client, (to - from) / 1000, sent, failed, pause / 1000 }' "$work/ledger/$client"
  done | tee -a "$work/table"
}
