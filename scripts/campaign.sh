#!/usr/bin/env bash
# A long run of everything that looks for faults, in rounds; each round adds a line to the ledger.
#
#   scripts/campaign.sh HOURS [LEDGER]     LEDGER defaults to campaign-failures/ledger.tsv
#
# A round, all at once: histories of real processes (test/cluster) and rot on one member, which mostly wait; histories of the whole cluster in virtual
# time (test/sim) with what time they leave, then crash states and corruptions (scripts/sweeps.sh); and every fuzz target (scripts/fuzz.sh) with the rest.
# What fails is counted as a violation and its output kept in campaign-failures/; the others go on. Seeds never come twice. The round that is under way
# when the time is over is finished. Exit 1 if there was a violation.
#
# SCALE (default 1) multiplies the counts of a round. It may be a fraction, such as 0.2.
# PARTS (default "cluster sim sweeps fuzz") says what is run.
#
# Columns of the ledger: date, commit, minutes, histories, power cuts, process histories, crash states, corruptions, fuzz executions, violations.
set -uo pipefail
cd "$(dirname "$0")/.."

hours=${1:?how many hours? see the head of this file}
ledger=${2:-campaign-failures/ledger.tsv}
scale=${SCALE:-1}
end=$((SECONDS + $(awk -v h="$hours" 'BEGIN { print int(h * 3600) }')))
out=$(mktemp -d) # one file for the output of each part
trap 'rm -rf "$out"' EXIT
mkdir -p "$(dirname "$ledger")"
total=0

# part NAME COMMAND…: runs it, its output in $out/NAME; a failure is a violation.
part() {
  local name=$1 kept
  shift
  touch "$out/$name"
  [[ " ${PARTS:-cluster sim sweeps fuzz} " == *" $name "* ]] || return 0
  echo "--- $name, $(date -u +%H:%M): $*"
  if "$@" >"$out/$name" 2>&1; then return 0; fi
  mkdir -p campaign-failures
  kept=campaign-failures/$(date -u +%Y%m%dT%H%M%S)-$name.log
  cp "$out/$name" "$kept"
  echo "VIOLATION in $name: $kept"
  touch "$out/$name.violation"
}

# count NAME PATTERN: the sum of what the pattern's group matches in the output of a part.
count() { sed -nE "s/.*$2.*/\1/p" "$out/$1" | awk '{ n += $1 } END { print n + 0 }'; }

# share N: a count of a round, at least 1.
share() { awk -v n="$1" -v scale="$scale" 'BEGIN { n = int(n * scale + 0.5); print (n < 1 ? 1 : n) }'; }

round() {
  local began=$SECONDS seed violations
  rm -f "$out"/*
  seed=$(od -An -N5 -tu8 /dev/urandom | tr -d ' ')
  part fuzz nice -n 19 scripts/fuzz.sh "$(share 20)" &
  {
    part sim env HISTORIES="$(share 100)" CUTS="$(share 300)" SUCCESSIONS="$(share 30)" TIER="$(share 15)" RACE="$(share 10)" SEED="$seed" KEEP="$PWD/campaign-failures" nice -n 5 scripts/sim.sh
    part sweeps env CRASH_STATES_MIN="$(share 20000)" CORRUPTIONS_MIN="$(share 20000)" nice -n 5 scripts/sweeps.sh "$(share 30)"
  } &
  part cluster go test -count=1 -timeout "$((20 + $(share 60)))m" ./test/cluster -run 'TestHistories|TestRot' -v -parallel 3 -histories "$(share 10)" -length 30s -rot "$(share 12)" -seed "$seed"
  wait
  violations=$(find "$out" -name '*.violation' | wc -l)
  [ -s "$ledger" ] || printf 'date\tcommit\tminutes\thistories\tpower cuts\tprocess histories\tcrash states\tcorruptions\tfuzz executions\tviolations\n' >"$ledger"
  printf '%s\t%s\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%d\n' "$(date -u +%Y-%m-%dT%H:%MZ)" "$(git rev-parse --short HEAD)" $(((SECONDS - began) / 60)) \
    "$(count sim 'Histories:([0-9]+) Faults')" $(($(count sim 'PowerCuts:([0-9]+)') + $(count cluster 'power cuts ([0-9]+), longest'))) \
    "$(count cluster 'histories ([0-9]+), faults')" "$(count sweeps 'crash_states=([0-9]+)')" "$(count sweeps 'corruptions=([0-9]+)')" \
    "$(count fuzz 'execs=([0-9]+)')" "$violations" >>"$ledger"
  tail -n 1 "$ledger"
  total=$((total + violations))
}

round
while [ "$SECONDS" -lt "$end" ]; do round; done
echo "violations: $total"
[ "$total" -eq 0 ]
