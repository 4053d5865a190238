#!/usr/bin/env bash
# Runs "make ci", or one part of it by a short name. "go run ./test/stages -list ci" prints all stages, and docs/testing.md describes them.
#
#   scripts/test.sh [all | packages | release | sweeps | sim | cluster | fuzz | go | java | console | grpc | failover]
set -euo pipefail
cd "$(dirname "$0")/.."

case "${1:-all}" in
  all)       stages= ;;
  packages)  stages="lint race-broker race commands" ;;
  cluster)   stages="cluster upgrade" ;;
  go | java) stages=remoting ;;
  release | sweeps | sim | fuzz | console | grpc | failover) stages=$1 ;;
  *)         sed -n '2,4s/^# \{0,1\}//p' "$0" >&2; exit 2 ;;
esac
exec make -s ci STAGES="$stages"
