#!/usr/bin/env bash
# Upgrades a cluster of the last release, and takes it through seeded faults under stock clients (test/soak).
#
#   scripts/soak.sh [MINUTES [FLAG…]]   default: 120 minutes, or as long as it takes to run every step once
#
# The flags are -seed N, -out DIRECTORY, -steps NAME,… and -clients NAME,…; docs/internals/testing.md describes them.
# RAFTMQ names a program to test instead of this source, and FROM one to begin with instead of the last release.
# It needs Linux, root, Go, a JDK 25, Maven and 8 GB of memory.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
export CGO_ENABLED=0 REQUIRE=1
[ -z "${RAFTMQ:-}" ] || export TEST_BINARY=$(realpath "$RAFTMQ")

if [ -z "${FROM:-}" ]; then
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  release=$(sed -n 's/^releases=(.* \(.*\))$/\1/p' "$root/scripts/lint.sh")
  git -C "$root" archive "$release" | tar -x -C "$work"
  FROM=$work/raftmq
  go build -C "$work" -trimpath -buildvcs=false -o "$FROM" ./cmd/raftmq
fi

go test -C "$root/test/soak" -v -vet=off -timeout 0 -run TestSoak -args -length "${1:-120}m" -from "$(realpath "$FROM")" "${@:2}"
