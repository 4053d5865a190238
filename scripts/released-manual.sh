#!/usr/bin/env bash
# Runs the recorded pages of the last release's manual against the present program, like scripts that its users have.
# Every command must exit as its page says, and still print what the page shows. It also runs the transcripts in
# test/manual/testdata, as golden/NAME.golden.
#
#   scripts/released-manual.sh [PAGE ...]
#
# The pages use the default ports, so each runs in a network namespace of its own, which needs root. The pages that
# call Maven need the network, and run one after the other on this host. TEST_BINARY names the program.
set -euo pipefail
cd "$(dirname "$0")/.."

release=$(sed -n 's/^releases=(.* \(.*\))$/\1/p' scripts/lint.sh)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
go build -o "$work/manual" ./test/manual
[ -n "${TEST_BINARY-}" ] || go build -o "$work/raftmq" ./cmd/raftmq
TEST_BINARY=$(realpath "${TEST_BINARY:-$work/raftmq}")
export TEST_BINARY
git archive "$release" README.md docs examples/java examples/python-grpc test/manual | tar -x -C "$work"
cp -r test/manual/testdata "$work/golden"
cd "$work"

# Edit the pages here if a wrong result of that release has been corrected since, with a line in CHANGELOG.md.

# This row has no client only until the consumer's next rebalance.
sed -i '/^%RETRY%billing .* -$/s/ *-$//' docs/tutorial.md

mapfile -t recorded < <(sed -n '/^var releasedPages/q; s/^\t"\(.*\.md\)":.*/\1/p' test/manual/main.go | sort -r) # the slow page on resizes starts early
[ $# -gt 0 ] || set -- "${recorded[@]:?the release lists no recorded page}" golden/*.golden

# check PAGE prints one line, or the whole output if the page fails.
check() {
  local output began=$SECONDS
  output=$(./manual -released "$1" 2>&1) || { echo "$output"; return 1; }
  echo "ok $1 $((SECONDS - began)) s"
}
export -f check

online=() isolated=()
for page; do
  if grep -q '^ *\$ .*mvn ' "$page"; then online+=("$page"); else isolated+=("$page"); fi
done
status=0
echo "${isolated[@]}" | xargs -r -n 1 -P 4 unshare --net bash -c 'ip link set lo up && check "$0"' &
for page in "${online[@]}"; do check "$page" || status=1; done
wait $! || status=1
exit $status
