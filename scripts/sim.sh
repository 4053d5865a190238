#!/usr/bin/env bash
# Runs whole clusters in virtual time (package test/sim): histories of every class of faults, power cuts, leaders that die for good while they
# change the members, restores (RESTORES of them), gRPC applications (GRPC of them), the second tier (TIER of them), and histories with the race detector (RACE=0 leaves those out). Prints what was done, and fails for too little
# of it. What a failure leaves is kept.
#
#   scripts/sim.sh                                                    90 histories, about ten minutes on two cores
#   HISTORIES=1000 CUTS=3000 SUCCESSIONS=300 RACE=50 scripts/sim.sh   more of it
#
# SEED is the seed of the first history (default 1), KEEP the directory for what failures leave.
set -euo pipefail
cd "$(dirname "$0")/.."

histories=${HISTORIES:-90}
cuts=${CUTS:-300}
successions=${SUCCESSIONS:-30}
restores=${RESTORES:-9}
grpc=${GRPC:-12}
tier=${TIER:-6}
race=${RACE:-9}
seed=${SEED:-1}
keep=${KEEP:-${TMPDIR:-/tmp}/raftmq-sim}

run() {
  local title=$1 began=$SECONDS out rc=0
  shift
  printf '\n--- %s\n' "$title"
  out=$(mktemp)
  go test -count=1 -vet=off "$@" >"$out" 2>&1 || rc=$?
  if [ "$rc" -ne 0 ]; then
    mkdir -p "$keep"
    cp "$out" "$keep/output.txt"
    grep -E '^ *[a-z_]+\.go:[0-9]+: K[0-9]+' "$out" | cut -c 1-500 | head -n 50 || true # with -v they stand far before the name of the test
    grep -v -E '^=== |^ *--- (PASS|SKIP)| in [0-9.]+m?s$' "$out" | sed -n '/^panic:\|--- FAIL/,$p' | head -n 200 || true
    echo "all of the output: $keep/output.txt"
    echo "to repeat it: go test $*"
  else
    grep -E 'Histories:[0-9]+ Faults|elections, longest' "$out" | grep -v ' in [0-9]' | sed 's/^ *//' || true
    tail -n 1 "$out"
  fi
  rm -f "$out"
  echo "$((SECONDS - began)) s"
  return "$rc"
}

# A history that hangs ends the run after a while that no busy machine needs.
run "scripted interleavings and wrong guesses of a death" ./test/sim -timeout 20m -run 'TestInterleaving|Follower|TheLeader'
run "$histories histories" ./test/sim -v -timeout "$((20 + histories / 5))m" -run 'TestHistories' -histories "$histories" -seed "$seed" -keep "$keep"
run "$cuts power cuts" ./test/sim -v -timeout "$((20 + cuts / 30))m" -run 'TestPowerCuts' -cuts "$cuts" -seed "$seed" -keep "$keep"
run "$successions successions" ./test/sim -timeout "$((20 + successions / 30))m" -run 'TestSuccessions' -histories "$successions" -seed "$seed" -keep "$keep"
run "$restores histories with restores" ./test/sim -timeout "$((20 + restores / 30))m" -run 'TestRestores' -restores "$restores" -seed "$seed" -keep "$keep"
run "$grpc histories with gRPC" ./test/sim -timeout "$((20 + grpc / 5))m" -run 'TestGRPCHistories' -grpc "$grpc" -seed "$seed" -keep "$keep"
run "$successions histories of the catalog" ./test/catalog -timeout "$((20 + successions / 30))m" -run 'TestHistories' -histories "$successions" -seed "$seed"
run "$tier histories with a tier" ./test/tier -timeout "$((20 + tier / 2))m" -run 'TestHistories' -histories "$tier" -seed "$seed"
run "$successions histories with full disks" ./test/fulldisk -timeout "$((20 + successions / 3))m" -run 'TestHistories|TestSendsGoOn' -histories "$successions" -seed "$seed"
[ "$race" -gt 0 ] || exit 0
CGO_ENABLED=1 run "$race histories with the race detector" -race ./test/sim -v -timeout "$((20 + race))m" -run 'TestHistories' -histories "$race" -seed "$((seed + histories))" -keep "$keep"
